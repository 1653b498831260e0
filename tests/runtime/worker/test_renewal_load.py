"""A loop stops receiving, and reports it, while renewals take most of its time. See RenewalLoad's invariant."""

from random import Random

import pytest

from tests.runtime.worker.simulation import Scenario, Simulation
from tests.support.matrix import FULL_MATRIX

# A run takes seconds, and the sync loop is derived from the async one. So each scenario has only one API.
APIS = ("sync", "async")

REPORT = "failing messages block all others: a loop has stopped receiving, because renewing the locks of the"
SLOW_LINKS = {
    "service bus": Scenario(latency=0.1, messages=300, fails_until=100),
    "sqs": Scenario(latency=0.12, messages=900, fails_until=100, locks_per_request=10, prefetch=10),
}
HARMLESS = {
    "fast link": Scenario(latency=0.005, messages=2000, failing_every=10, prefetch=10),
    "one slow request": Scenario(latency=0.005, messages=400, failing_every=2, slow_request=(20, 30)),
    "few held": Scenario(latency=0.3, messages=50, failing_every=2, handler_seconds=0, retry_seconds=300),
}


@pytest.mark.parametrize("link", SLOW_LINKS)
@pytest.mark.parametrize("api", APIS)
def test_an_overloaded_loop_stops_receiving_until_the_failures_end(api, link, caplog):
    scenario = SLOW_LINKS[link]
    run = Simulation(api, scenario).run(300)
    overloaded_at, held = run.overloads[0]
    assert overloaded_at < 70
    assert not [time for time in run.receives if overloaded_at + 1 < time < scenario.fails_until]
    assert set(range(90, 100)) <= set(map(int, run.unhealthy))
    assert REPORT in caplog.text and "Fix the failures, or raise --concurrency." in caplog.text
    assert held < scenario.messages
    assert len(run.acknowledged) == scenario.messages
    assert run.expired == []
    assert run.is_healthy


@pytest.mark.parametrize("case", HARMLESS)
@pytest.mark.parametrize("api", APIS)
def test_all_other_messages_are_applied_without_a_report(api, case):
    scenario = HARMLESS[case]
    run = Simulation(api, scenario).run(120)
    assert run.acknowledged == {number for number in range(scenario.messages) if number % scenario.failing_every}
    assert run.overloads == run.unhealthy == []


def test_an_overload_is_reported_during_a_batch():
    scenario = Scenario(latency=0.05, messages=1000, is_batch=True, handler_seconds=0.05)
    run = Simulation("sync", scenario).run(150)
    assert run.unhealthy[0] < run.overloads[0][0] + 2


def test_an_overloaded_loop_notices_a_silent_connection():
    run = Simulation("async", Scenario(latency=0.1, messages=300, silent_from=80, retry_seconds=300)).run(150)
    assert run.overloads[0][0] < 80 < run.overloads[-1][0] < 95
    assert run.connections == 2


def test_an_overloaded_loop_forgets_the_messages_whose_locks_are_lost():
    scenario = Scenario(latency=0.5, messages=400, locks_per_request=10, prefetch=10, locks_lost_at=80)
    run = Simulation("sync", scenario).run(110)
    assert run.overloads[0][0] < 80
    assert run.receives[-1] > 100


def random_scenario(random):
    locks_per_request = random.choice([1, 10])
    return Scenario(
        latency=random.choice([0.005, 0.02, 0.05, 0.1, 0.2]) * locks_per_request,
        messages=random.randint(20, 250),
        failing_every=random.choice([1, 1, 2, 10]),
        fails_until=random.uniform(30, 150),
        locks_per_request=locks_per_request,
        prefetch=random.choice([1, 10, 100]),
        is_batch=random.random() < 0.3,
        handler_seconds=random.choice([0.001, 0.05, 0.3]),
        retry_seconds=random.uniform(5, 60),
        slow_request=(random.uniform(0, 100), random.choice([0, 9, 25])),
    )


def renewals_dominate(run, until):
    """Return whether renewals took most of the 20 or more seconds before a recent one ended."""
    renewals = [(start, end) for start, end in run.renewals if end <= until]
    # The worker revises its verdict at the first renewal that ends a period.
    recent_ends = [end for _, end in renewals if end > renewals[-1][1] - 10]
    return any(
        sum(end - start for start, end in renewals if first < end <= last) > (last - first) / 2
        for last in recent_ends
        for first in reversed([0, *(end for _, end in renewals)])
        if last - first >= 20
    )


def check_invariant(api, seed):
    scenario = random_scenario(Random(seed))
    run = Simulation(api, scenario).run(3600)
    assert len(run.acknowledged) == scenario.messages, (seed, scenario)
    for time, held in run.overloads:
        assert held > 25 and renewals_dominate(run, time), (seed, scenario, time)
    return run


def test_random_links_and_failures_keep_the_invariant():
    runs = [check_invariant(APIS[seed % 2], seed) for seed in range(50 if FULL_MATRIX else 12)]
    assert {bool(run.overloads) for run in runs} == {True, False}
