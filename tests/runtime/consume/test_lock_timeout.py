"""An instance that times out waiting for another applies nothing, and can process the redelivery."""

import pytest

from tests.runtime.consume.conftest import Race
from tests.support.databases import SHORT_LOCK_TIMEOUT
from tests.support.generated import is_standalone


@pytest.mark.parametrize("how", ["commit", "raise"])
@pytest.mark.combine("default_race", "how")
def test_lock_timeout_applies_nothing(default_race: Race, how: str) -> None:
    race = default_race
    winner, loser = race.instance_pool.take(2)
    winner.deliver(race.job(hold=True))
    winner.receive("holding")
    short_timeout = {"settings": SHORT_LOCK_TIMEOUT[race.on]}
    # The runtime reports an outcome to its workers, which `consume_*` then raises.
    timed_out = "OperationalError TRANSIENT" if is_standalone(race.package) else "IN_PROGRESS"
    assert race.deliver(loser, **short_timeout) == timed_out
    assert (race.credits, race.markers) == (0, 0)
    winner.resume(how)
    winner.receive("ended")
    assert race.deliver(loser, **short_timeout) == ("DUPLICATE" if how == "commit" else "PROCESSED")
    assert (race.credits, race.markers) == (1, 1)
