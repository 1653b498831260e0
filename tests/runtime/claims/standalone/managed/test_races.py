"""The races of tests/runtime/consume, between standalone packages and against a package with a runtime.

One difference is intended. If the database aborts a loser's claim, the runtime tries again in a new transaction.
A standalone package raises the transient error, and the redelivery finds the marker.
"""

from dataclasses import replace

import pytest

from tests.runtime.claims.standalone.managed.conftest import reused
from tests.runtime.consume import conftest as races
from tests.runtime.consume import test_business_key, test_lock_timeout, test_winner_commits, test_winner_fails
from tests.runtime.consume.failing_winners import two_fail

instance_pool = races.instance_pool
databases = races.databases
full_race = races.race
full_default_race = races.default_race

ABORTED = "OperationalError TRANSIENT"


@pytest.fixture
def race(full_race, package_for):
    return replace(full_race, package=package_for(full_race.on))


@pytest.fixture
def default_race(full_default_race, package_for):
    return replace(full_default_race, package=package_for(full_default_race.on))


test_violation_is_raised = reused(test_business_key.test_violation_is_raised)
test_lock_timeout_applies_nothing = reused(test_lock_timeout.test_lock_timeout_applies_nothing)
test_two_consumers_of_one_message_both_run = reused(test_winner_commits.test_two_consumers_of_one_message_both_run)
test_failed_instance_processes_the_redelivery = reused(test_winner_fails.test_failed_instance_processes_the_redelivery)
test_waiting_consumer_processes_the_message = reused(test_winner_fails.test_waiting_consumer_processes_the_message)


@pytest.mark.reduced_matrix
@pytest.mark.parametrize("first", ["standalone", "full"])
def test_effect_is_applied_once_across_runtimes(race, full_race, first):
    winner, standalone, full = race.instance_pool.take(3)
    winner.deliver((race if first == "standalone" else full_race).job(hold=True))
    winner.receive("holding")
    for loser, job in ((standalone, race.job()), (full, full_race.job())):
        loser.deliver(job)
        loser.receive("claiming")
    race.await_blocked([standalone, full])
    assert (race.credits, race.markers) == (0, 0)
    winner.resume()
    has_old_snapshot = race.on == "postgresql" and race.options["isolation_level"] != "READ COMMITTED"
    assert [winner.end(), full.end()] == ["PROCESSED", "DUPLICATE"]
    assert standalone.end() == (ABORTED if has_old_snapshot else "DUPLICATE")
    assert race.deliver(standalone) == "DUPLICATE"
    assert (race.credits, race.markers) == (1, 1)


@pytest.mark.reduced_matrix
def test_uncommitted_marker_of_a_second_claimant_is_not_a_duplicate(race):
    end = two_fail(race)
    if end == ABORTED and race.on in ("mysql", "mariadb"):  # the two losers deadlock
        end = race.deliver(*race.instance_pool.take(1))
    assert end == "PROCESSED"
    assert (race.credits, race.markers) == (1, 1)


@pytest.mark.tier("fast")
@pytest.mark.parametrize(("full_race", "package_for"), [(("sqlite", "wal"), "single")], indirect=True, ids=["sqlite"])
def test_a_race_without_a_server(race, full_race):
    test_effect_is_applied_once_across_runtimes(race, full_race, first="standalone")
