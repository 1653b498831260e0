"""An instance that times out waiting for another returns IN_PROGRESS, and can process the redelivery."""

from __future__ import annotations

import pytest

from tests.runtime.races.conftest import Race
from tests.support.databases import SHORT_LOCK_TIMEOUT


@pytest.mark.parametrize("how", ["commit", "raise"])
def test_lock_timeout_returns_in_progress(default_race: Race, how: str) -> None:
    race = default_race
    winner, loser = race.instance_pool.take(2)
    winner.deliver(race.job(hold=True))
    winner.receive("holding")
    short_timeout = {"settings": SHORT_LOCK_TIMEOUT[race.on]}
    assert race.deliver(loser, **short_timeout) == "IN_PROGRESS"
    assert (race.credits, race.markers) == (0, 0)
    winner.resume(how)
    winner.receive("ended")
    assert race.deliver(loser, **short_timeout) == ("DUPLICATE" if how == "commit" else "PROCESSED")
    assert (race.credits, race.markers) == (1, 1)
