"""Simulate a rolling deployment, with old and new replicas consuming before, during and after each revision."""

import time
from collections import Counter
from dataclasses import dataclass, field
from itertools import pairwise

from tests.databases.migrations.cases import Case
from tests.databases.migrations.databases import Database
from tests.databases.migrations.replica_group import HANDOVER, TIMEOUT_SECONDS, ReplicaGroup, Totals
from tests.databases.migrations.repositories import Release, Repository
from tests.databases.migrations.seed import seed
from tests.databases.migrations.states import add_markers
from tests.support.forks import alembic, call

PAUSE = 0.4  # seconds between deployment steps
EFFECTS = "SELECT message, consumer, COUNT(*) FROM effect GROUP BY message, consumer"
TRIES = 5  # attempts for a revision that times out on its lock


@dataclass
class Result:
    """The result of one deployment. `again` counts the reruns of revisions."""

    case: str
    engine: str
    rows: int
    sum: Totals
    twice: list[tuple[int, str]] = field(default_factory=list)
    lost: list[tuple[int, str]] = field(default_factory=list)
    migrated: list[float] = field(default_factory=list)
    again: int = 0

    @property
    def longest(self) -> int:
        """Return a replica's longest wait during or after a revision, in milliseconds."""
        return round(1000 * max((value for phase, value in self.sum.longest.items() if phase != "before"), default=0))

    def redelivered(self, *, old: bool) -> str:
        """Summarize by reason the deliveries that old or new code failed since the first revision started."""
        failures = self.sum.failures.items()
        later = [found for (who, phase), found in failures if (who == "old") == old and phase != "before"]
        reasons: Counter[str] = sum(later, Counter())
        return ", ".join(f"{count} {name}" for name, count in sorted(reasons.items())) or "0"

    def row(self) -> str:
        """Format the result as a table row."""
        seconds = " + ".join(f"{value:.1f}" for value in self.migrated) or "-"
        return (
            f"| {self.case} | {self.engine} | {self.rows:,} | {seconds} | {self.again} | {self.longest} "
            f"| {self.redelivered(old=True)} | {self.redelivered(old=False)} "
            f"| {len(self.twice)} | {len(self.lost)} |"
        )


HEAD = (
    "| change | engine | rows | revisions (s) | run again | longest wait (ms) | redeliveries, old code "
    "| redeliveries, new code | applied twice | lost |\n"
    "|---|---|---|---|---|---|---|---|---|---|"
)


def deploy(
    case: Case, repository: Repository, database: Database, rows: int, pause: float = PAUSE, replicas: int = 1
) -> Result:
    """Deploy the releases of `case` on a table with `rows` markers, while `replicas` of two releases each consume.

    Raise AssertionError if a revision keeps failing, or a message is never acknowledged.
    """
    consumers = sorted(set(case.old_calls.values()))
    per_consumer = rows // len(consumers)
    prepare(case, repository.old, database, per_consumer, consumers)
    group = ReplicaGroup(case, database, per_consumer, replicas)
    # Deliveries that fail on old replicas go to the new ones, if those still have the consumer.
    timeout = HANDOVER if set(consumers) <= set(case.new_calls.values()) else TIMEOUT_SECONDS
    result = Result(case.name, database.engine, rows, group.sum)
    try:
        # The replicas of two releases at a time, the older one first.
        running = [group.launch(repository.old, case.old_calls), group.launch(repository.new, case.new_calls)]
        group.begin(running[0] + running[1], "before")
        time.sleep(pause)
        earlier = group.window
        for number, (before, release) in enumerate(pairwise(repository.releases), 1):
            if number > 1:
                running.append(group.launch(release, case.new_calls))
                group.begin(running[-1], "next release")
                group.finish(running.pop(0), timeout)
            renames = case.table(number) != case.table(number - 1)
            if renames and database.engine in case.stop_first:
                group.finish(running[0])
                running[0] = []
            group.order(phase="revision")
            if release.head != before.head:
                _upgrade(release, database, result, f"-x settle_inbox={case.table(number)} ")
                database.grant_versions()
            if renames and case.table(number) not in case.tables[:number]:
                database.grant(case.table(number), case.privileges)
            group.order(phase="after it", again=[0, earlier])
            time.sleep(pause)
        group.finish(running[0], timeout)
        group.finish(group.replicas)
    finally:
        group.kill_all()
    count(result, database)
    return result


def prepare(case: Case, old: Release, database: Database, rows: int, consumers: list[str]) -> None:
    """Create the old schema, grant the runtime's privileges, and seed `rows` messages per consumer."""
    if case.first:
        database.run(case.first)
    run_alembic(old, database, f"upgrade {old.head}")
    database.make_effect()
    database.grant(case.table(0), case.privileges)
    database.grant_versions()
    call(seed, str(old.folder), database.url, rows, consumers, dict(case.values))


def create_with_markers(case: Case, old: Release, database: Database, rows: int) -> None:
    """Create the old schema with `rows` markers, for a test that runs no replicas."""
    if case.first:
        database.run(case.first)
    run_alembic(old, database, f"upgrade {old.head}")
    add_markers(database, old, rows)


def run_alembic(release: Release, database: Database, *commands: str) -> str:
    """Run Alembic commands as the database owner, assert that they succeed, and return their output."""
    status, output = alembic(release.folder, database.url, *commands)
    assert status == 0, output
    return output


def _upgrade(release: Release, database: Database, result: Result, options: str) -> None:
    """Run the revision, retrying after a lock timeout."""
    started = time.perf_counter()
    for tried in range(TRIES):
        status, output = alembic(release.folder, database.url, f"{options}upgrade {release.head}")
        if status == 0:
            result.migrated.append(time.perf_counter() - started)
            result.again += tried
            return
    raise AssertionError(output)


def count(result: Result, database: Database) -> None:
    """Count the messages that were applied twice, and those that were acknowledged but not applied."""
    effects = Counter({(number, consumer): count for number, consumer, count in database.rows(EFFECTS)})
    result.twice = sorted(each for each, count in effects.items() if count > 1)
    result.lost = sorted(delivery for delivery in result.sum.taken if not effects[delivery])


def check_round_trip(case: Case, repository: Repository, database: Database) -> None:
    """Assert that `alembic check` passes at the last revision, and again after a downgrade and upgrade."""
    old, last = repository.old, repository.last
    database.run("DROP TABLE effect")  # not in the models
    asked = f"-x drop_inbox={case.table(0)} -x settle_inbox={case.tables[-1]}"
    run_alembic(last, database, "check", f"downgrade {old.head}")
    run_alembic(old, database, "check")
    run_alembic(
        last, database, f"{asked} upgrade head", "check", f"{asked} downgrade base", f"{asked} upgrade head", "check"
    )
