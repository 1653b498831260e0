"""A route stores each request, and the worker applies it once."""

from collections import Counter
from datetime import UTC, datetime, timedelta

import pytest
from sqlalchemy import update

from tests.runtime.webhooks.queue.queued import GITHUB, SPECS, ids_of

ON_EACH_DATABASE = pytest.mark.parametrize("on", ["sqlite", "postgresql", "mysql", "mariadb"])


@ON_EACH_DATABASE
@pytest.mark.parametrize("api", ["sync", "async"])
def test_the_route_stores_and_the_worker_applies(queued, api):
    server = queued(GITHUB + f"api: {api}\n")
    assert [server.push(id) for id in "abca"] == [204] * 4
    assert (server.calls, len(server.requests)) == ([], 4)
    server.work()
    assert (server.calls, server.effects, server.rows) == (list("abc"), Counter("abc"), [])


@ON_EACH_DATABASE
def test_a_lease_keeps_other_workers_away_until_it_expires(queued):
    server = queued(GITHUB)
    server.push("a")
    (first,) = server.take()
    assert server.take() == []
    server.pass_time(seconds=11)
    (second,) = server.take()
    assert (second.id, second.is_suspect) == (first.id, False)

    with server.engine.begin() as connection:
        server.queue.remove(connection, [first.raw])
        server.queue.release(connection, [first.raw])
    assert [row.identity for row in server.rows] == [second.raw.current.identity]


@ON_EACH_DATABASE
def test_interrupted_requests_resume_ahead_of_a_backlog(queued):
    server = queued(GITHUB)
    for id in "abcde":
        server.push(id)
    assert ids_of(server.take(2)) == ["a", "b"]
    server.pass_time(seconds=11)
    assert sorted(ids_of(server.take(3))) == ["a", "b", "c"]


def test_a_retry_does_not_overtake_the_backlog(queued):
    server = queued(GITHUB)
    for id in "ab":
        server.push(id)
    (first,) = server.take(1)
    with server.engine.begin() as connection:
        server.queue.postpone(connection, [first.raw], 1, "retrying")
    server.pass_time(seconds=2)
    assert ids_of(server.take()) == ["b", "a"]


def test_an_interrupted_request_can_be_late(queued):
    server = queued(GITHUB)
    server.push("a")
    server.take()
    server.pass_time(minutes=10)
    server.push("b")
    with server.engine.begin() as connection:
        assert server.queue.lateness(connection, "credit") > timedelta(minutes=9)
    assert "2 requests wait for the worker. Late: 1, by up to 9 minutes." in server.command("dead-letters check").out


def test_a_request_that_is_interrupted_again_waits_and_runs_alone(queued):
    server = queued(GITHUB)
    server.push("a")
    for _ in range(2):
        assert len(server.take()) == 1
        server.pass_time(seconds=11)
    assert server.take() == []
    server.pass_time(seconds=5)
    assert [message.is_suspect for message in server.take()] == [True]


def test_a_failing_event_is_retried_until_it_succeeds(queued):
    server = queued(GITHUB)
    server.errors["a"] = LookupError()
    server.push("a")
    server.push("b")
    server.work()
    assert server.effects == Counter("b")
    assert [(row.state, row.reason) for row in server.letters] == [("failing", "failed")]

    server.errors.clear()
    server.pass_time(days=1)
    server.work()
    assert (server.effects, server.rows) == (Counter("ab"), [])


@pytest.mark.parametrize("spec", ["each", "own", "cloudevents"])
def test_a_resend_runs_and_clears_a_dead_event(queued, spec):
    server = queued(SPECS[spec])
    server.errors["a"] = server.package.runtime.PermanentFailure()
    assert server.post_batch("a", "b") == 204
    server.work()
    assert (server.requests, server.listed()) == ([], [("a", "permanent", 1)])

    server.errors.clear()
    assert server.post_batch("a", "b") == 204
    server.work()
    assert (server.effects, server.rows) == (Counter("ab"), [])


def test_the_default_retries_take_about_three_days(queued):
    server = queued(GITHUB.replace("{max_failures: 3}", "true"))
    dispatcher = server.package.deliveries.DISPATCHER
    attempts = range(1, dispatcher.settings.max_failures)
    runs = [[dispatcher.rules.for_error(LookupError(), attempt).delay for attempt in attempts] for _ in range(100)]
    assert timedelta(days=2.9) < timedelta(seconds=sum(map(sum, runs)) / len(runs)) < timedelta(days=3.3)
    assert all(delays[0] <= 2 < delays[5] < delays[10] < delays[15] for delays in runs)


def test_a_damaged_request_becomes_a_dead_letter(queued):
    server = queued(GITHUB)
    server.push("a")
    with server.engine.begin() as connection:
        connection.execute(update(server.package.models.DeadLetter).values(raw_headers="{"))
    server.push("b")
    server.work()
    assert (server.effects, server.requests) == (Counter("b"), [])
    assert [(row.state, row.body) for row in server.letters] == [("dead", b'{"id": "a"}')]


def test_an_error_lists_only_the_headers_that_were_sent(queued):
    server = queued(GITHUB)
    server.post({"id": "a"}, **{"x-github-event": "push"})
    server.work()
    assert "(found only x-github-event)" in server.letters[0].error


def test_a_request_that_cannot_be_stored_gets_503(queued, caplog):
    server = queued(GITHUB)
    server.queue.letters.table.drop(server.engine)
    assert server.push("a") == 503
    assert "cannot be stored" in caplog.text


def test_the_route_reports_a_forgotten_worker(queued, caplog):
    server = queued(GITHUB)
    server.push("a")
    assert "waited" not in caplog.text
    server.pass_time(minutes=6)
    assert server.push("b") == 204
    assert "has waited 6 minutes for a worker" in caplog.text
    assert "run credit" in caplog.text


def test_a_host_with_a_wrong_clock_does_not_delay_its_requests(queued, monkeypatch):
    server = queued(GITHUB)
    clock = server.package.core("webhooks.queue.table")

    class NextYear(datetime):
        @classmethod
        def now(cls, tz=None):
            return datetime.now(tz) + timedelta(days=365)

    monkeypatch.setattr(clock, "datetime", NextYear)
    monkeypatch.setattr(server.queue, "_clock", clock.DatabaseClock())
    server.push("a")
    assert server.identities.due_at(server.rows[0].identity) < datetime.now(UTC) + timedelta(minutes=1)
