"""Remove each safety check from the generated code, and verify that the scenario it protects then fails."""

from collections.abc import Callable
from dataclasses import replace

import pytest

from tests.runtime.consume.conftest import Race
from tests.runtime.consume.failing_winners import two_fail
from tests.support.databases import SHORT_LOCK_TIMEOUT
from tests.support.generated import Change, generated

pytestmark = pytest.mark.tier("matrix")


def winner_commits(race: Race) -> str:
    winner, (loser,) = race.start(1)
    winner.resume()
    assert winner.end() == "PROCESSED"
    return loser.end()


def waits_too_long(race: Race) -> str:
    winner, loser = race.instance_pool.take(2)
    winner.deliver(race.job(hold=True))
    winner.receive("holding")
    outcome = race.deliver(loser, settings=SHORT_LOCK_TIMEOUT[race.on])
    winner.resume()
    winner.end()
    return outcome


UNCOMMITTED = Change("_core/claims/mysql", ".with_for_update(read=True)", "")
NO_ONCE_MORE = Change("_core/consume/marking_sync", "if isinstance(attempt, Exception):", "if False:")
NO_RETRY = Change("_core/consume/marking_sync", "Fault.RETRY, Fault.LOCK_WAIT}", "Fault.LOCK_WAIT}")
NO_LOCK_WAIT = Change("_core/consume/marking_sync", "Fault.RETRY, Fault.LOCK_WAIT}", "Fault.RETRY}")
RACES: dict[str, tuple[str, str, Change, Callable[[Race], str], str, str]] = {
    "lock of the read-back": ("mariadb", "READ UNCOMMITTED", UNCOMMITTED, two_fail, "PROCESSED", "DUPLICATE"),
    "second claim": ("mariadb", "READ COMMITTED", NO_ONCE_MORE, two_fail, "PROCESSED", "OperationalError TRANSIENT"),
    "serialization failure is a suspicion": (
        "postgresql",
        "REPEATABLE READ",
        NO_RETRY,
        winner_commits,
        "DUPLICATE",
        "OperationalError TRANSIENT",
    ),
    "lock time-out is a suspicion": (
        "sqlite",
        "delete",
        NO_LOCK_WAIT,
        waits_too_long,
        "IN_PROGRESS",
        "OperationalError TRANSIENT",
    ),
}


@pytest.mark.parametrize("rule", RACES)
def test_mutation_is_detected(rule: str, make_race: Callable[[str, str], Race]) -> None:
    on, level, change, run, good, bad = RACES[rule]
    assert run(make_race(on, level)) == good
    mutant = generated(changes=(change,))
    # Without its lock, the read-back sees the other loser's marker only if that INSERT comes first. The server
    # decides that order. If the read comes first, the mutant ends correctly, so that race shows nothing.
    races = 5 if change is UNCOMMITTED else 1
    outcomes = (run(replace(make_race(on, level), package=mutant)) for _ in range(races))
    assert next((outcome for outcome in outcomes if outcome != good), good) == bad
