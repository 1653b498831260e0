"""Make the instance that holds a claim fail while others wait for it."""

import time

from tests.runtime.consume.conftest import Race
from tests.runtime.consume.instance_pool import TIMEOUT_SECONDS, Instance


def fail(winner: Instance, how: str) -> None:
    if how == "kill":
        winner.kill()
        return
    winner.resume("raise")
    assert winner.end() == "Rejected OTHER"


def first_to_hold(*instances: Instance) -> list[Instance]:
    until = time.monotonic() + TIMEOUT_SECONDS
    while not any(instance.has("holding") for instance in instances):
        assert time.monotonic() < until
        time.sleep(0.01)
    ordered = sorted(instances, key=lambda instance: not instance.has("holding"))
    ordered[0].receive("holding")
    return ordered


def two_fail(race: Race) -> str:
    """Roll back the winner and then the next claimant, and return the third instance's outcome.

    On MariaDB, the first rollback lets one loser claim while the other deadlocks. Below READ COMMITTED, the victim
    could see a marker that is never committed.
    """
    winner, *losers = race.instance_pool.take(3)
    winner.deliver(race.job(hold=True))
    winner.receive("holding")
    for loser in losers:
        loser.deliver(race.job(hold=True))
        loser.receive("claiming")
    race.await_blocked(losers)
    fail(winner, "raise")
    first, second = first_to_hold(*losers)
    race.await_blocked([second])
    fail(first, "raise")
    if second.receive("holding", "ended")["event"] == "holding":
        second.resume()
    return second.end()
