"""The cost of a delivery on a large PostgreSQL inbox with random keys, relative to a small one.

It then repeats the comparison with 16 hash partitions, and prints how long the conversion blocks writers.

Run: python -m tests.benchmarks.table_size [markers]
"""

import sys
from contextlib import ExitStack
from pathlib import Path
from statistics import mean, median
from tempfile import TemporaryDirectory
from time import perf_counter
from uuid import uuid4

from sqlalchemy import create_engine, text
from sqlalchemy.orm import sessionmaker

from inboxgen.changes import detect
from inboxgen.dialects.fragments import spelled_out
from inboxgen.model import Dialect
from inboxgen.schema import create_statements
from inboxgen.spec import load
from tests.support.generated import generated
from tests.support.servers import POSTGRESQL_DRIVER, autocommit_engine, postgresql_database

ORDINARY = "inbox: orders\nruntime: copy\ndialects: [postgresql]\nconsumers: [credit]\n"
PARTITIONED = ORDINARY + "table: {partition: {by: message_id, count: 16}}\n"
SMALL = 10_000
PAIRS = 2000
FILL = """
INSERT INTO inbox (message_id, consumer, received_at, processed_at)
SELECT gen_random_uuid(), 'credit', now(), now() FROM generate_series(1, {})"""
SIZE = "SELECT pg_total_relation_size('inbox'), pg_relation_size('ix_inbox_message_id_consumer')"


def inbox_of(spec):
    with TemporaryDirectory() as folder:
        path = Path(folder) / "orders.yaml"
        path.write_text(spec)
        return load(path)


def run_transaction(engine, statements):
    """Run `statements`, vacuum the inbox, and return the seconds that the transaction took."""
    started = perf_counter()
    with engine.begin() as connection:
        for statement in statements:
            connection.exec_driver_sql(spelled_out(statement))
    seconds = perf_counter() - started
    with autocommit_engine(engine.url).connect() as connection:
        connection.exec_driver_sql("VACUUM ANALYZE inbox")
        connection.exec_driver_sql("CHECKPOINT")
    return seconds


def stored_ids(engine):
    with engine.connect() as connection:
        return connection.scalars(text(f"SELECT message_id FROM inbox ORDER BY random() LIMIT {PAIRS}")).all()


def compare(package, ids_by_engine, outcome):
    """Deliver to both databases in alternating order, so that other load affects them equally."""
    sessions = {engine: sessionmaker(engine) for engine in ids_by_engine}
    samples = {engine: [] for engine in ids_by_engine}
    order = list(samples)
    for number in range(PAIRS):
        order.reverse()
        for engine in order:
            key = package.MessageKey(message_id=ids_by_engine[engine][number])
            started = perf_counter()
            handled = package.runtime.consume(sessions[engine], "credit", key, None, lambda *_: None)
            samples[engine].append(1000 * (perf_counter() - started))
            assert handled.outcome.name == outcome
    small, large = samples.values()
    medians = f"{median(large) / median(small):.2f} ({median(large):.2f} ms / {median(small):.2f} ms)"
    return f"medians {medians}, means {mean(large) / mean(small):.2f}"


def report(name, spec, engines):
    package = generated(spec)
    new = {engine: [uuid4() for _ in range(PAIRS)] for engine in engines}
    duplicates = {engine: stored_ids(engine) for engine in engines}
    print(f"{name}, new message: {compare(package, new, 'PROCESSED')}", flush=True)
    print(f"{name}, duplicate: {compare(package, duplicates, 'DUPLICATE')}", flush=True)


def main(markers=10_000_000):
    ordinary = inbox_of(ORDINARY)
    partition = detect(ordinary, inbox_of(PARTITIONED)).expand.up[Dialect.POSTGRESQL].statements
    with ExitStack() as stack:
        engines = []
        for rows in (SMALL, markers):
            engine = create_engine(stack.enter_context(postgresql_database()).set(drivername=POSTGRESQL_DRIVER))
            stack.callback(engine.dispose)
            run_transaction(engine, [*create_statements(ordinary, Dialect.POSTGRESQL), FILL.format(rows)])
            engines.append(engine)
        small, large = engines
        with large.connect() as connection:
            total, key = connection.exec_driver_sql(SIZE).one()
        print(f"{markers:,} / {SMALL:,} markers: {total // markers} bytes each, {key // markers} in the unique key")
        report("ordinary", ORDINARY, engines)
        run_transaction(small, [f"DELETE FROM inbox WHERE id > {SMALL}", *partition])
        print(f"partitioning blocked writers for {run_transaction(large, partition):.1f} s")
        report("partitioned", PARTITIONED, engines)


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
