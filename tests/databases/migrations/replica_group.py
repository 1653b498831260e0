"""Start and control replica processes, and total their reports."""

import time
from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

from tests.databases.migrations.cases import Case
from tests.databases.migrations.databases import Database
from tests.databases.migrations.repositories import Release
from tests.databases.migrations.writer import WINDOW, Delivery, Report, run
from tests.support.forks import Child

TIMEOUT_SECONDS = 300
HANDOVER = 1  # seconds before an old replica's failing deliveries go to another replica


@dataclass
class Totals:
    """The combined reports: failures by release and phase, and the longest delivery in seconds by phase."""

    taken: Counter[Delivery] = field(default_factory=Counter)
    processed: int = 0
    failures: dict[tuple[str, str], Counter[str]] = field(default_factory=dict)
    longest: dict[str, float] = field(default_factory=dict)
    unfinished: list[Delivery] = field(default_factory=list)

    def add(self, found: Report) -> None:
        """Add the report of one replica."""
        self.taken.update(found.taken)
        self.processed += found.processed
        for phase, failures in found.failures.items():
            self.failures.setdefault((found.release, phase), Counter()).update(failures)
        for phase, seconds in found.longest.items():
            self.longest[phase] = max(seconds, self.longest.get(phase, 0.0))
        self.unfinished += found.unfinished


class ReplicaGroup:
    """Replicas that consume the same messages concurrently, and the totals of those that have stopped."""

    def __init__(self, case: Case, database: Database, seeded: int, per_release: int = 1) -> None:
        self._common = {
            "url": database.runtime.render_as_string(hide_password=False),
            "options": database.options,
            "values": dict(case.values),
            "seeded": seeded,
        }
        self._per_release = per_release
        self._launched = 0
        self._start = 0.0
        self.replicas: list[Child] = []
        self.sum = Totals()

    @property
    def window(self) -> int:
        """Return the current time window."""
        return max(0, int((time.time() - self._start) / WINDOW))

    def launch(self, release: Release, calls: Mapping[str, str]) -> list[Child]:
        """Start replicas of a release; they connect, and wait for `begin`."""
        numbers = range(self._launched, self._launched + self._per_release)
        self._launched += self._per_release
        mine = {"folder": str(release.folder), "release": release.folder.name, "calls": dict(calls)}
        return [Child(run, {**self._common, **mine, "number": number}) for number in numbers]

    def begin(self, replicas: list[Child], phase: str) -> None:
        """Make the replicas start consuming."""
        for replica in replicas:
            assert replica.receive() == "ready"
        self._start = self._start or time.time()
        for replica in replicas:
            replica.pipe.send({"start": self._start, "first": self.window, "phase": phase})
        self.replicas += replicas

    def order(self, **order: Any) -> None:
        """Send a command to every replica."""
        for replica in self.replicas:
            replica.pipe.send(order)

    def finish(self, replicas: Iterable[Child], timeout: float = TIMEOUT_SECONDS) -> None:
        """Drain and stop replicas. Their unacknowledged deliveries go to the remaining ones."""
        ending = list(replicas)
        last = self.window + 1
        for replica in ending:
            replica.pipe.send({"last": last})
        until = time.monotonic() + timeout
        for replica in ending:
            try:
                found = replica.receive(max(0.0, until - time.monotonic()))
            except TimeoutError:
                replica.pipe.send({"stop": True})
                found = replica.receive()
            self.sum.add(found)
            replica.end()
            self.replicas.remove(replica)
        if self.replicas:
            self.replicas[0].pipe.send({"take": self.sum.unfinished})
            self.sum.unfinished = []

    def kill_all(self) -> None:
        """Kill the remaining replicas."""
        for replica in self.replicas:
            replica.end()
