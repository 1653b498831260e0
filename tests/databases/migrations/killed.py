"""Kill a revision after each of its statements, and run it again."""

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import count, pairwise, product

from sqlalchemy import create_engine, text
from sqlalchemy.exc import DBAPIError
from sqlalchemy.pool import NullPool

from tests.databases.migrations.cases import OWN_COLUMNS, Case
from tests.databases.migrations.databases import Database
from tests.databases.migrations.repositories import Release, Repository
from tests.databases.migrations.upgrade import create_with_markers, run_alembic
from tests.support.forks import alembic

MARKERS = 40
KILLED = -9

Shape = tuple[str, tuple[str, ...]]


@dataclass(frozen=True)
class Killed:
    """One kill: the revision, the number of statements that had run, and where a duplicate was then accepted."""

    revision: str
    statements: int
    accepted: tuple[str, ...]


def kill_everywhere(case: Case, repository: Repository, database: Database) -> Iterator[Killed]:
    """Kill each revision of the case after each statement, and rerun it to completion.

    Raise AssertionError if a rerun fails, or the final schema differs from the models.
    """
    create_with_markers(case, repository.old, database, MARKERS)
    for number, (before, after) in enumerate(pairwise(repository.releases)):
        if after.head != before.head:
            yield from _kill(case, before, after, database, case.table(number))


def _kill(case: Case, before: Release, after: Release, database: Database, table: str) -> Iterator[Killed]:
    asked = f"-x settle_inbox={case.tables[-1]}"
    for statements in count(1):
        status, output = alembic(after.folder, database.url, f"{asked} upgrade {after.head}", dies_after=statements)
        if status != KILLED:
            assert status == 0, output
            break
        found = Killed(after.head, statements, tuple(accepted(case, database)))
        back = f"downgrade {before.head}"
        run_alembic(after, database, f"{asked} upgrade {after.head}", "check", back)
        assert database.rows(f"SELECT COUNT(*) FROM {table}") == [(MARKERS,)]
        yield found


def accepted(case: Case, database: Database) -> Iterator[str]:
    """Return the tables that accept a duplicate marker from old or new replicas."""
    for table, columns in shapes(case):
        if _takes_a_duplicate(database, table, columns):
            yield f"{table} by {', '.join(columns)}"


def shapes(case: Case) -> Iterator[Shape]:
    """Return each table with the columns that old or new replicas write. Some exist only temporarily."""
    keys = {tuple(name for name in case.values if f"{name}:" in text) for text in (case.before, case.after)}
    for table in sorted(set(case.tables)):
        for key, own in product(sorted(keys), sorted({OWN_COLUMNS, case.own_columns})):
            yield table, (*key, *own)


def _takes_a_duplicate(database: Database, table: str, columns: tuple[str, ...]) -> bool:
    names = ", ".join(columns)
    engine = create_engine(database.owner, poolclass=NullPool)
    with engine.connect() as connection:
        try:
            done = connection.execute(text(f"INSERT INTO {table} ({names}) SELECT {names} FROM {table} WHERE id = 1"))
        except DBAPIError:
            return False
        assert done.rowcount == 1
        connection.rollback()
        return True
