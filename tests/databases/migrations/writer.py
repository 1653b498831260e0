"""A consumer replica in its own process, which retries each delivery until it is acknowledged.

All replicas get the same messages in each time window, in different orders. A replica that falls behind skips windows,
so a slow machine makes fewer deliveries instead of taking longer.
"""

import importlib
import os
import random
import sys
import time
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, is_dataclass
from multiprocessing.connection import Connection
from typing import Any

from sqlalchemy import create_engine, event
from sqlalchemy.orm import sessionmaker

from tests.databases.migrations.messages import content, message_key

WINDOW = 0.1  # seconds
MESSAGES = 4  # new messages per window, in addition to one duplicate of a seeded message
DONE = ("PROCESSED", "DUPLICATE")
MAX_PENDING = 16  # with this many pending deliveries, a replica accepts no new messages
RETRY = 0.05  # seconds, increasing after each failure

Delivery = tuple[int, str]


@dataclass(frozen=True)
class Report:
    """A replica's `failures` and its `longest` delivery in seconds, by phase.

    A delivery is a pair of a message and the consumer whose effect it applies.
    """

    release: str
    processed: int
    taken: Counter[Delivery]
    failures: dict[str, Counter[str]]
    longest: dict[str, float]
    unfinished: list[Delivery]


class Replica:
    """The pending deliveries and the results of one process."""

    def __init__(self, job: dict[str, Any]) -> None:
        sys.path.insert(0, job["folder"])
        os.environ["EFFECT_URL"] = job["url"]  # for handlers that work outside the marker's transaction
        self._package = importlib.import_module("orders_inbox")
        engine = create_engine(job["url"], pool_size=1, max_overflow=0, **job["options"])
        if engine.dialect.name == "sqlite":
            event.listen(engine, "connect", _do_not_sync)
        engine.connect().close()
        self._sessions = sessionmaker(engine)
        self._release: str = job["release"]
        self._calls: dict[str, str] = job["calls"]
        self._values: dict[str, str] = job["values"]
        self._seeded: int = job["seeded"]
        self._random = random.Random(job["number"])
        self._start = float("inf")
        self._window = 0
        self._last: int | None = None
        self._waiting: list[tuple[float, int, Delivery]] = []
        self.phase = "before"
        self._processed = 0
        self._taken: Counter[Delivery] = Counter()
        self._failures: dict[str, Counter[str]] = {}
        self._longest: dict[str, float] = {}

    def apply_command(self, order: dict[str, Any]) -> None:
        """Apply a command from the test.

        `start` is the time of window 0, `first` and `last` bound the windows to consume, and `again` is a range to
        repeat. `take` lists deliveries that another replica could not acknowledge. `phase` names the next phase.
        """
        self._start = order.get("start", self._start)
        self._window = order.get("first", self._window)
        self.phase = order.get("phase", self.phase)
        self._last = order.get("last", self._last)
        names = {consumer: name for name, consumer in self._calls.items()}
        self._waiting += [(0.0, 0, (number, names[consumer])) for number, consumer in order.get("take", ())]
        if "again" in order:
            self._add(range(*order["again"]))

    @property
    def is_finished(self) -> bool:
        return self._last is not None and self._window > self._last and not self._waiting

    def step(self) -> float:
        """Make one delivery, if one is due. Otherwise, return the seconds until one can be."""
        now = time.time()
        if now >= self._start and len(self._waiting) < MAX_PENDING:
            self._take(int((now - self._start) / WINDOW))
        due = [entry for entry in self._waiting if entry[0] <= now]
        if not due:
            next_window = self._start + self._window * WINDOW
            times = [moment for moment in (next_window, *(entry[0] for entry in self._waiting)) if moment > now]
            return min([now + WINDOW, *times]) - now
        chosen = self._random.choice(due)
        self._waiting.remove(chosen)
        self._deliver(*chosen[1:])
        return 0

    def report(self) -> Report:
        """Return the results so far."""
        left = [(number, self._calls[name]) for _, _, (number, name) in self._waiting]
        return Report(self._release, self._processed, self._taken, self._failures, self._longest, left)

    def _take(self, window: int) -> None:
        """Queue the messages of a window, or of the last window if that is still outstanding."""
        window = window if self._last is None else min(window, self._last)
        if window >= self._window:
            self._add([window])
            self._window = window + 1

    def _add(self, windows: Any) -> None:
        for window in windows:
            new = [self._seeded + window * MESSAGES + offset for offset in range(MESSAGES)]
            for number in (*new, window % self._seeded):
                self._waiting += [(0.0, 0, (number, name)) for name in self._calls]

    def _deliver(self, tries: int, delivery: Delivery) -> None:
        number, name = delivery
        consumer = self._calls[name]
        key = message_key(self._package, self._values, number)
        consume: Callable[..., Any] = getattr(self._package, f"consume_{name}")
        kind = consume.__annotations__["message"]
        message = (kind if is_dataclass(kind) else dict)(**content(number, consumer))
        started = time.perf_counter()
        try:
            ended = consume(self._sessions, key, message).outcome.name
        except Exception as error:
            ended = " ".join((type(error).__name__, *_code(getattr(error, "orig", None))))
        self._longest[self.phase] = max(self._longest.get(self.phase, 0.0), time.perf_counter() - started)
        if ended in DONE:
            self._processed += ended == "PROCESSED"
            self._taken[number, consumer] += 1
        else:
            self._failures.setdefault(self.phase, Counter())[ended] += 1
            self._waiting.append((time.time() + min(0.5, RETRY * (tries + 1)), tries + 1, delivery))


def _do_not_sync(connection: Any, _: object) -> None:
    # Power loss is not tested, and waiting for the disk would reduce the number of deliveries.
    connection.execute("PRAGMA synchronous = OFF")


def _code(error: Any) -> tuple[str, ...]:
    """Return the server's error code, if this is a driver error."""
    found = getattr(error, "sqlstate", None) or getattr(error, "sqlite_errorname", None)
    return (str(found or error.args[0]),) if error else ()


def run(pipe: Connection, job: dict[str, Any]) -> None:
    """Run the replica that `job` describes. Commands and the final report go through the pipe."""
    replica = Replica(job)
    pipe.send("ready")
    stopped = False
    idle_seconds = 0.0
    while not (stopped or replica.is_finished):
        if pipe.poll(idle_seconds):
            order = pipe.recv()
            stopped = order.get("stop", False)
            replica.apply_command(order)
            idle_seconds = 0
        else:
            idle_seconds = replica.step()
    pipe.send(replica.report())
