"""The latency of eight consumers, with and without a concurrent purge.

Run: python -m tests.benchmarks.purge [markers] [server ...]
"""

import importlib
import sys
import time
from concurrent.futures import ProcessPoolExecutor
from multiprocessing import get_context
from pathlib import Path
from statistics import quantiles
from tempfile import TemporaryDirectory
from typing import Any
from uuid import uuid4

from sqlalchemy import create_engine
from sqlalchemy.orm import Session, sessionmaker

from tests.runtime.external_effects.harness import ExternalInbox, Ledger
from tests.runtime.operations.markers import OLD, mark
from tests.support import shop
from tests.support.databases import database
from tests.support.generated import generated

SPEC = """
inbox: orders
dialects: [postgresql, sqlite, mysql, mariadb]
key: {message_id: string(100)}
consumers: [credit]
retention: 30d
"""
WRITERS = 8
PAUSE = 0.01  # seconds between a writer's messages
ALONE = 10  # seconds


def write(url: str, package: str, until: Any) -> list[tuple[float, float]]:
    """Consume new messages until the event is set, and return the start time and duration of each."""
    runtime, key = (importlib.import_module(f"{package}.{name}") for name in ("runtime", "key"))
    engine = create_engine(url)
    sessions = sessionmaker(engine)
    took = list[tuple[float, float]]()

    def handle(session: Session, message: str) -> None:
        session.execute(shop.credit(message))

    while not until.is_set():
        message = uuid4().hex
        started = time.monotonic()
        runtime.consume(sessions, "credit", key.MessageKey(message_id=message), message, handle)
        took.append((started, time.monotonic() - started))
        time.sleep(PAUSE)
    engine.dispose()
    return took


def measure(on: str, markers: int, folder: Path) -> str:
    """Measure one server and return its row of the report."""
    package = generated(SPEC)
    with database(on, package, folder, "wal") as engine, get_context("spawn").Manager() as manager:
        for _ in range(markers // 10_000):
            mark(ExternalInbox(package, engine, Ledger(":memory:")), OLD, 10_000)
        until = manager.Event()
        url = engine.url.render_as_string(hide_password=False)
        with ProcessPoolExecutor(WRITERS, get_context("fork")) as pool:
            writers = [pool.submit(write, url, package.__name__, until) for _ in range(WRITERS)]
            time.sleep(ALONE)
            started = time.monotonic()
            purged = package.purge(sessionmaker(engine)).rows
            ended = time.monotonic()
            until.set()
            took = [sample for writer in writers for sample in writer.result()]
    # Skip the first second, in which the writers connect.
    first = min(at for at, _ in took) + 1
    alone = [1000 * seconds for at, seconds in took if first < at < started]
    concurrent = [1000 * seconds for at, seconds in took if started < at < ended]
    cells = [f"{quantiles(latencies, n=100)[at]:>8.1f}" for at in (49, 98) for latencies in (alone, concurrent)]
    return f"{on:<12}{''.join(cells)}{purged:>10,}{ended - started:>8.1f} s"


def main(markers: str = "500000", *servers: str) -> None:
    """Print the median and 99th percentile latency in milliseconds."""
    print(f"{'':<12}{'median':>8}{'+ purge':>8}{'p99':>8}{'+ purge':>8}{'purged':>10}")
    for on in servers or ("postgresql", "mariadb", "mysql", "sqlite"):
        with TemporaryDirectory() as name:
            print(measure(on, int(markers), Path(name)), flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
