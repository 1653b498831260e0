"""Insert duplicates continuously while a revision runs."""

import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from itertools import cycle, islice

from sqlalchemy import create_engine, text
from sqlalchemy.exc import DBAPIError

from tests.databases.migrations.cases import Case
from tests.databases.migrations.databases import Database
from tests.databases.migrations.killed import Shape, shapes
from tests.support.forks import TIMEOUT_SECONDS

MARKERS = 100  # the number that are redelivered
PAUSE = 0.002  # seconds between inserts, which leaves the CPU to the migration
# Inserts in a row for a shape that exists. During a rename, most shapes do not, and a short revision could end while
# only those were tried.
BURST = 5
DUPLICATE = 1062  # MySQL and MariaDB, ER_DUP_ENTRY


@dataclass
class Redelivery:
    """The numbers of rejected and accepted duplicates. None may be accepted."""

    refused: int = 0
    accepted: int = 0


@contextmanager
def redelivered(case: Case, where: Database) -> Iterator[Redelivery]:
    """Keep inserting duplicate markers, as old and new replicas would, for the duration of the block."""
    seen, stop = Redelivery(), threading.Event()
    thread = threading.Thread(target=_insert, args=(list(shapes(case)), where, seen, stop), daemon=True)
    thread.start()
    try:
        end = time.monotonic() + TIMEOUT_SECONDS
        while not seen.refused:
            assert time.monotonic() < end
            time.sleep(0.01)
        seen.refused = 0
        yield seen
    finally:
        stop.set()
        thread.join()


def _insert(written: list[Shape], where: Database, seen: Redelivery, stop: threading.Event) -> None:
    numbers = cycle(range(1, MARKERS + 1))
    with create_engine(where.owner, isolation_level="READ COMMITTED").connect() as connection:
        for table, columns in cycle(written):
            names = ", ".join(columns)
            again = text(f"INSERT INTO {table} ({names}) SELECT {names} FROM {table} WHERE id = :id")
            for number in islice(numbers, BURST):
                if stop.is_set():
                    return
                try:
                    seen.accepted += connection.execute(again, {"id": number}).rowcount
                except DBAPIError as error:
                    if not (error.orig and error.orig.args[0] == DUPLICATE):
                        break  # the table or a column may not be there yet, or no longer
                    seen.refused += 1
                finally:
                    connection.rollback()
                time.sleep(PAUSE)
