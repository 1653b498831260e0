"""When instances race for a message and the first commits, the effect is applied once."""

import pytest

from tests.runtime.consume.conftest import Race


def test_naive_check_then_insert_applies_twice(default_race: Race) -> None:
    """The control: without the unique key, these same races apply the message twice."""
    instances = default_race.instance_pool.take(2)
    for instance in instances:
        instance.deliver(default_race.job(naive=True))
        instance.receive("holding")
    for instance in instances:
        instance.resume()
        assert instance.end() == "PROCESSED"
    assert default_race.credits == 2


@pytest.mark.parametrize("losers", [1, 3])
@pytest.mark.combine("race", "losers")
def test_effect_is_applied_once(race: Race, losers: int) -> None:
    winner, others = race.start(losers)
    assert (race.credits, race.markers) == (0, 0), "nothing is visible before the commit"
    winner.resume()
    assert winner.end() == "PROCESSED"
    assert [other.end() for other in others] == ["DUPLICATE"] * losers
    assert race.deliver(winner) == "DUPLICATE"
    assert (race.credits, race.markers) == (1, 1)


def test_two_consumers_of_one_message_both_run(race: Race) -> None:
    first, second = race.instance_pool.take(2)
    first.deliver(race.job(hold=True))
    first.receive("holding")
    second.deliver(race.job(consumer="email"))
    second.receive("claiming")
    first.resume()
    assert [first.end(), second.end()] == ["PROCESSED", "PROCESSED"]
    assert (race.credits, race.markers) == (2, 2)
