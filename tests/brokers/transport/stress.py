"""Stress test with duplicate messages, killed workers and dropped connections.

Run: python -m tests.brokers.transport.stress --messages 2000 --workers 4
"""

import argparse
import random
import signal
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from importlib import import_module
from operator import itemgetter
from pathlib import Path
from tempfile import TemporaryDirectory
from types import ModuleType
from typing import NamedTuple, Protocol

from sqlalchemy import Engine, select

from tests.brokers.transport.fault_proxy import fault_proxy
from tests.brokers.transport.rabbitmq import queue
from tests.brokers.transport.work import package
from tests.brokers.transport.workers import Worker, WorkerLauncher, wait_until
from tests.support import shop
from tests.support.databases import database, fragile_database

POISON: tuple[tuple[object, str | None], ...] = ((b"{", "no JSON"), ({}, None), (b"[]", "no object"))


class Source(Protocol):
    """A queue, topic or stream that holds a test's messages."""

    name: str
    url: str  # the broker's URL, including the port

    def send(self, content: object, message_id: str | None = "") -> None:
        """Send a message. The id defaults to the one in the content, and None omits it."""

    def dead(self) -> list[str]:
        """Drain the dead letters, and return their message ids."""

    def is_empty(self) -> bool:
        """Return whether no message is waiting for delivery or retry."""


class StressResult(NamedTuple):
    """The state after a stress run."""

    effects: Counter[int]  # the number of messages, by their number of effects
    dead: list[str]  # the ids of the dead letters
    left: bool  # whether a message still waits
    seconds: float
    outcomes: Counter[str]


def run_stress(
    launcher: WorkerLauncher,
    engine: Engine,
    on: Source,
    folder: Path,
    *,
    messages: int,
    workers: int,
    kills: int,
    cuts: int,
    pace: float = 0,
    restart: Callable[[], None] | None = None,
) -> StressResult:
    """Send each message twice, mixed with poison messages, while workers are killed and connections cut.

    Each fault is due after a number of effects, so a slow machine gets no more of them than a fast one. With
    `restart`, the database crashes when half of the messages are processed.
    """
    sent = [({"id": f"m{number}", "seconds": pace}, "") for number in range(messages)] * 2 + list(POISON)
    random.Random(1).shuffle(sent)
    for content, message_id in sent:
        on.send(content, message_id)
    started = time.monotonic()
    killed: list[int] = []
    with fault_proxy(on.url) as line:

        def start(number: int) -> Worker:
            return Worker(launcher, engine, on.name, line.over(on.url), folder / f"{number}.log", "--concurrency", "2")

        def have_started() -> bool:
            return all(worker.health.exists() for worker in running)

        def replace_oldest() -> None:
            killed.append(running.pop(0).end(signal.SIGKILL))
            running.append(start(workers + len(killed)))

        faults = [
            (messages * (number + 1) // (times + 1), fault)
            for fault, times in ((replace_oldest, kills), (line.cut, cuts), (restart, 1 if restart else 0))
            for number in range(times)
        ]
        faults.sort(key=itemgetter(0))
        running = [start(number) for number in range(workers)]
        try:
            while (count := count_credits(engine)) < messages or faults:
                if faults and count >= faults[0][0]:
                    _, fault = faults.pop(0)
                    # A worker that loses a connection during startup exits.
                    wait_until(have_started, "the workers' start")
                    fault()
                time.sleep(0.05)
                assert time.monotonic() - started < 600, f"{count} of {messages}"
            wait_until(have_started, "the workers' start")  # SIGTERM would kill one that has no signal handler yet
            wait_until(on.is_empty, "an empty queue")
            time.sleep(1.5)  # let the killed workers' in-flight messages be redelivered
            wait_until(on.is_empty, "an empty queue")
        finally:
            for worker in running:  # signal all first, because some are slow to stop
                worker.send_signal(signal.SIGTERM)
            codes = [worker.wait() for worker in running]
    assert codes == [0] * workers and killed == [-signal.SIGKILL] * kills
    with engine.connect() as connection:
        effects = Counter(connection.scalars(select(shop.credits.c.message)))
    output = "".join(log.read_text() for log in folder.glob("*.log"))
    outcomes = Counter({word: output.count(f": {word}: ") for word in ("processed", "duplicate", "in progress")})
    seconds = time.monotonic() - started
    return StressResult(Counter(effects.values()), sorted(on.dead()), not on.is_empty(), seconds, outcomes)


def count_credits(engine: Engine) -> int:
    with engine.connect() as connection:
        return len(set(connection.scalars(select(shop.credits.c.message))))


@contextmanager
def engine_on(on: str, made: ModuleType, folder: Path) -> Iterator[tuple[Engine, Callable[[], None] | None]]:
    """Create an engine, with a function that crashes its server if the server is private."""
    if on == "fragile":
        with fragile_database(made) as both:
            yield both
    else:
        with database(on, made, folder) as engine:
            yield engine, None


def main() -> None:
    """Run the stress test and print the result."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--messages", type=int, default=2000)
    parser.add_argument("--workers", type=int, default=4)
    parser.add_argument("--kills", type=int, default=10)
    parser.add_argument("--cuts", type=int, default=2)
    parser.add_argument("--on", default="fragile", choices=["fragile", "postgresql", "sqlite"])
    parser.add_argument("--broker", default="rabbitmq", choices=["rabbitmq", "rabbitmq_async", "sqs", "redis"])
    parser.add_argument("--type", default="quorum", choices=["quorum", "classic"], help="of RabbitMQ's queue")
    options = vars(parser.parse_args())
    broker, on, kind = (options.pop(name) for name in ("broker", "on", "type"))
    if broker == "rabbitmq":
        made, place = package(), queue(**{"x-queue-type": kind})
    else:
        module = import_module(f"tests.brokers.transport.{broker}")
        made, place = package(*module.QUICK, spec=module.SPEC), module.place()
    with TemporaryDirectory() as name, place as target:
        folder = Path(name)
        with closing(WorkerLauncher(made)) as launcher, engine_on(on, made, folder) as (engine, restart):
            print(run_stress(launcher, engine, target, folder, restart=restart, **options))


if __name__ == "__main__":
    main()
