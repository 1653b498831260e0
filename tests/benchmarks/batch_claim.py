"""The time and memory of a standalone package's `claim_*_batch` on PostgreSQL, as the batch grows.

Run: python -m tests.benchmarks.batch_claim [--sizes N ...]

Each sample is one transaction that claims a batch, and inserts a row for each new message with one `executemany`.
"""

import random
import tracemalloc
from argparse import ArgumentParser
from functools import partial
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from time import perf_counter
from uuid import uuid4

import sqlalchemy as sa
from sqlalchemy.orm import Session

from tests.benchmarks.figures import print_header, print_row
from tests.support import shop
from tests.support.databases import database
from tests.support.generated import generated

SPEC = """\
inbox: orders
runtime: none
transaction: caller
extras: []
dialects: [postgresql]
key: {message_id: string(64)}
consumers: {credit: {batch: whole}}
"""
ROUNDS = 5


def process(engine, package, messages):
    pairs = ((package.MessageKey(message_id=message), message) for message in messages)
    with Session(engine) as session, session.begin(), package.claim_credit_batch(session, pairs) as new:
        session.execute(shop.credits.insert(), [{"message": message} for message in new])


def seconds(function):
    started = perf_counter()
    function()
    return perf_counter() - started


def peak_bytes(function):
    """Return the peak of Python's allocations, which leaves out libpq's buffers. Tracing is slow, so time nothing."""
    tracemalloc.start()
    try:
        function()
        return tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()


def sample(engine, package, size, meter):
    """Process a batch of new messages in empty tables, and return what `meter` measures for each message."""
    messages = [str(uuid4()) for _ in range(size)]
    with engine.begin() as connection:
        connection.exec_driver_sql("TRUNCATE inbox, credits")
    measured = meter(partial(process, engine, package, messages))
    with engine.connect() as connection:
        effects = connection.scalars(sa.select(shop.credits.c.message)).all()
    if sorted(effects) != sorted(messages):
        raise SystemExit("the batch lost or repeated an effect")
    return measured / size


def main():
    parser = ArgumentParser(description=__doc__)
    parser.add_argument("--sizes", nargs="+", type=int, default=[500, 5_000, 50_000])
    sizes = parser.parse_args().sizes

    package = generated(SPEC)
    with TemporaryDirectory() as folder, database("postgresql", package, Path(folder)) as engine:
        times = {size: [] for size in sizes}
        for _ in range(ROUNDS):
            for size in random.sample(sizes, len(sizes)):
                times[size].append(sample(engine, package, size, seconds))
        print_header("New messages, on loopback", "Microseconds for each", "Peak bytes for each")
        for size in sizes:
            peak = sample(engine, package, size, peak_bytes)
            print_row(f"{size:,}", f"{1e6 * median(times[size]):.0f}", f"{peak:,.0f}")


if __name__ == "__main__":
    main()
