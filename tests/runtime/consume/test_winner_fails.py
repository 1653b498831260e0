"""When instances race for a message and the first rolls back or dies, a waiting instance processes it."""

import pytest

from tests.runtime.consume.conftest import EVERY_LEVEL, Race, case_id
from tests.runtime.consume.failing_winners import fail, two_fail

# A killed process must be replaced, which takes longer than the race. So each database has a kill at only one level.
FAILURES = [
    *((level, 3, "raise") for level in EVERY_LEVEL),
    (("postgresql", "READ COMMITTED"), 1, "raise"),
    (("postgresql", "READ COMMITTED"), 1, "kill"),
    (("postgresql", "READ COMMITTED"), 3, "kill"),
    (("mariadb", "REPEATABLE READ"), 3, "kill"),
    (("mysql", "REPEATABLE READ"), 3, "kill"),
    (("sqlite", "wal"), 1, "kill"),
    (("mssql", "READ COMMITTED"), 3, "kill"),
]


@pytest.mark.parametrize(("race", "losers", "how"), FAILURES, indirect=["race"], ids=case_id)
def test_waiting_consumer_processes_the_message(race: Race, losers: int, how: str) -> None:
    winner, others = race.start(losers)
    fail(winner, how)
    ends = [other.end() for other in others]
    assert ends.count("PROCESSED") == 1, ends
    assert (race.credits, race.markers) == (1, 1)
    for other, end in zip(others, ends, strict=True):
        if end not in ("PROCESSED", "DUPLICATE"):
            # Contention can cause a transient error, such as a second deadlock, which a redelivery resolves.
            assert end.endswith(" TRANSIENT"), ends
            assert race.deliver(other) == "DUPLICATE"
    assert (race.credits, race.markers) == (1, 1)


def test_failed_instance_processes_the_redelivery(race: Race) -> None:
    (instance,) = race.instance_pool.take(1)
    instance.deliver(race.job(hold=True))
    instance.receive("holding")
    fail(instance, "raise")
    assert (race.credits, race.markers) == (0, 0)
    assert race.deliver(instance) == "PROCESSED"
    assert race.deliver(instance) == "DUPLICATE"
    assert (race.credits, race.markers) == (1, 1)


def test_uncommitted_marker_of_a_second_claimant_is_not_a_duplicate(race: Race) -> None:
    assert two_fail(race) == "PROCESSED"
    assert (race.credits, race.markers) == (1, 1)
