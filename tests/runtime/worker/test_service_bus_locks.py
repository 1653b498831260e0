"""Service Bus locks are renewed in time, although the local clock differs from the server's."""

from datetime import UTC, datetime, timedelta

import pytest

from inboxgen.runtime.brokers.service_bus import locks


@pytest.fixture
def clock(monkeypatch):
    """Replace the monotonic clock with the list's only number."""
    now = [0]
    monkeypatch.setattr(locks, "monotonic", lambda: now[0])
    return now


@pytest.mark.parametrize("server_lead", [0, 50, 3600])
@pytest.mark.parametrize(("lock", "message_age", "due_after"), [(6, 0, 2), (60, 0, 10), (30, 86400, 10)])
@pytest.mark.combine("server_lead", "lock")
def test_slow_clock_does_not_delay_a_renewal(clock, server_lead, lock, message_age, due_after):
    def server_time(seconds):
        return datetime.now(UTC) + timedelta(seconds=server_lead + seconds)

    timer = locks.LockTimer(server_time(lock))
    timer.observe(server_time(-message_age))
    for _ in range(2):
        assert not timer.is_due
        clock[0] += due_after + 0.5
        assert timer.is_due
        timer.restart(server_time(lock))


def test_fast_clock_renews_before_the_sdk_takes_the_lock_for_expired(clock):
    timer = locks.LockTimer(datetime.now(UTC) + timedelta(seconds=60 - 45))
    clock[0] += 6
    assert timer.is_due and not timer.has_expired


def test_no_lock_outlasts_the_longest_lock_duration(clock):
    timer = locks.LockTimer(datetime.now(UTC) + timedelta(hours=1))
    clock[0] += 301
    assert timer.has_expired


def test_only_the_first_suspect_of_a_series_is_delayed(clock):
    series = locks.SuspectSeries()
    assert [series.begin() for _ in range(3)] == [True, False, False]
    clock[0] += 31
    assert series.begin()
