"""The races of tests/runtime/consume, between standalone packages and against a package with a runtime.

One difference is intended. If the database aborts a loser's claim, the runtime tries again in a new transaction.
A standalone package raises the transient error, and the redelivery finds the marker.
"""

from dataclasses import replace

import pytest

from tests.runtime.claims.standalone.managed.conftest import standalone
from tests.runtime.claims.standalone.specs import ALL_EXTRAS
from tests.runtime.consume import conftest as races
from tests.runtime.consume import test_business_key, test_lock_timeout, test_winner_commits, test_winner_fails
from tests.runtime.consume.failing_winners import two_fail

instance_pool = races.instance_pool
databases = races.databases
make_race = races.make_race

ABORTED = "OperationalError TRANSIENT"


# Races are slow, so these two fixtures each have only one of the packages of `package_for`.
@pytest.fixture(params=races.EVERY_LEVEL, ids=races.case_id)
def race(request, make_race):
    on, level = request.param
    return replace(make_race(on, level), package=standalone(on))


@pytest.fixture(params=races.DEFAULT_LEVELS)
def default_race(request, make_race):
    on = request.param
    return replace(make_race(on, races.DEFAULT_LEVELS[on]), package=standalone(extras=ALL_EXTRAS))


test_violation_is_raised = test_business_key.test_violation_is_raised
test_lock_timeout_applies_nothing = test_lock_timeout.test_lock_timeout_applies_nothing
test_two_consumers_of_one_message_both_run = test_winner_commits.test_two_consumers_of_one_message_both_run
test_failed_instance_processes_the_redelivery = test_winner_fails.test_failed_instance_processes_the_redelivery
test_waiting_consumer_processes_the_message = test_winner_fails.test_waiting_consumer_processes_the_message


@pytest.mark.parametrize("first", ["standalone", "full"])
def test_effect_is_applied_once_across_runtimes(race, first):
    full_race = replace(race, package=races.package_with_runtime(race.on))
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


def test_uncommitted_marker_of_a_second_claimant_is_not_a_duplicate(race):
    end = two_fail(race)
    if end == ABORTED and race.on in ("mysql", "mariadb"):  # the two losers deadlock
        end = race.deliver(*race.instance_pool.take(1))
    assert end == "PROCESSED"
    assert (race.credits, race.markers) == (1, 1)


@pytest.mark.tier("fast")
@pytest.mark.parametrize("race", [("sqlite", "wal")], indirect=True, ids=["sqlite"])
def test_a_race_without_a_server(race):
    test_effect_is_applied_once_across_runtimes(race, first="standalone")
