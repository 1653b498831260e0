"""How `sweep` and the list of unfinished messages scale, and what their index costs a delivery.

Run: python -m tests.benchmarks.unfinished [markers] [server ...]
"""

import sys
from contextlib import ExitStack
from functools import partial
from importlib import import_module
from itertools import count
from pathlib import Path
from statistics import median
from time import perf_counter

from sqlalchemy import update
from sqlalchemy.orm import sessionmaker

from tests.support.databases import database
from tests.support.features import claim_and_work
from tests.support.generated import generated

SPEC = """
inbox: orders
dialects: [postgresql, mariadb]
key: {number: bigint}
consumers: {credit: {}, mail: {effect: external, lease: 1m}}
broker: {kind: none}
retention: 30d
"""
SMALL = 10_000
PARKED = 20
SECONDS_PER_RATIO = 8
SERIES = {"postgresql": "generate_series(1, {}) AS seq", "mariadb": "seq_1_to_{}"}
ANALYZE = {"postgresql": "ANALYZE inbox", "mariadb": "ANALYZE TABLE inbox"}
NEW_NUMBERS = count(SMALL + 1)


def fill(package, engine, on, markers):
    """Insert finished markers, and park a few that are spread evenly over the table."""
    parked = package.Marker.number.in_(range(1, markers, markers // PARKED))
    with engine.begin() as connection:
        connection.exec_driver_sql(
            "INSERT INTO inbox (number, consumer, received_at, processed_at) "
            f"SELECT seq, 'mail', now(), now() FROM {SERIES[on].format(markers)}"
        )
        connection.execute(update(package.Marker).where(parked).values(state="parked"))
    with engine.begin() as connection:
        connection.exec_driver_sql(ANALYZE[on])


def list_unfinished(package, sessions):
    state = import_module(f"{package.__name__}.operations.state")
    with sessions() as session:
        assert len(state.MESSAGES.find(session.connection())) == PARKED


def deliver(package, function, consumer, sessions):
    key = package.MessageKey(number=next(NEW_NUMBERS))
    assert function(sessions, consumer, key, None, lambda *_: None).outcome is package.Outcome.PROCESSED


def compare(work, baseline, other):
    """Time `work` on both engines in alternating order, and format the medians and their ratio."""
    samples = {sessionmaker(baseline): [], sessionmaker(other): []}
    order = list(samples)
    deadline = perf_counter() + SECONDS_PER_RATIO
    while perf_counter() < deadline:
        order.reverse()
        for sessions in order:
            started = perf_counter()
            work(sessions)
            samples[sessions].append(1000 * (perf_counter() - started))
    before, after = (median(times) for times in samples.values())
    return f"{after / before:.3f} ({after:.2f} ms / {before:.2f} ms, {len(samples[order[0]])} pairs)"


def measure(on, most):
    package = generated(SPEC)
    with ExitStack() as stack:
        small, unindexed, large = (stack.enter_context(database(on, package, Path())) for _ in range(3))
        (index,) = (index for index in package.runtime.INBOX.table.indexes if not index.unique)
        index.drop(unindexed)
        for engine, markers in ((small, SMALL), (unindexed, SMALL), (large, most)):
            fill(package, engine, on, markers)
        for name, work in {"sweep": package.sweep, "list": partial(list_unfinished, package)}.items():
            print(f"{on}: {name}, {most:,} / {SMALL:,} markers: {compare(work, small, large)}", flush=True)
        deliveries = {
            "transactional": partial(deliver, package, package.runtime.consume, "credit"),
            "external": partial(deliver, package, partial(claim_and_work, package), "mail"),
        }
        for name, work in deliveries.items():
            print(f"{on}: {name} delivery, with / without the index: {compare(work, unindexed, small)}", flush=True)


def main(markers="1000000", *servers):
    for server in servers or SERIES:
        measure(server, int(markers))


if __name__ == "__main__":
    main(*sys.argv[1:])
