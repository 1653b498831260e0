"""The operations commands keep waiting requests apart from failures, and their advice works."""

import re
from collections import Counter
from datetime import UTC, datetime, timedelta

import pytest
from sqlalchemy import update

from tests.runtime.webhooks.batches import Server
from tests.runtime.webhooks.queue.queued import GITHUB, SPECS, QueuedServer, redeploy

ON_TWO_DATABASES = pytest.mark.parametrize("on", ["sqlite", "postgresql"])
ON_EACH_DATABASE = pytest.mark.parametrize("on", ["sqlite", "postgresql", "mysql"])


def advice(text, action):
    """Return the command in backticks that starts with `action`."""
    return re.search(f"`({action}[^`]*)`", text)[1]


def age_markers(server, days, condition):
    then = datetime.now(UTC) - timedelta(days=days)
    with server.engine.begin() as connection:
        connection.execute(
            update(server.package.models.Marker).where(condition).values(received_at=then, processed_at=then)
        )


def fail(server, id):
    """Leave a failing event whose next retry is an hour away."""
    server.errors[id] = LookupError()
    server.push(id)
    server.work()
    server.pass_time(hours=-1)


@ON_EACH_DATABASE
def test_no_command_lists_runs_or_deletes_a_waiting_request(queued):
    server = queued(GITHUB)
    server.push("a")
    (row,) = server.rows
    for action in ["list", "summary", "check", "replay --all"]:
        result = server.command(f"dead-letters {action}")
        assert result.code == 0
        assert "credit: 1 request waits for the worker.\n" in result.out + result.err
    for action in ["show {}", "show {} --raw", "replay {}", "drop {}"]:
        assert server.command(f"dead-letters {action.format(row.id)}").code == 1
    assert server.command("dead-letters drop --consumer credit --yes").out == "0 dropped\n"
    assert server.command("dead-letters summary --json").data == server.listed() == server.calls == []
    assert [request.identity for request in server.rows] == [row.identity]


@ON_EACH_DATABASE
def test_monitors_fail_while_a_request_is_late(queued):
    server = queued(GITHUB + "telemetry: true\n")
    fail(server, "postponed")
    server.push("a")
    server.pass_time(minutes=4)
    monitors = ["dead-letters check --max 9", "unfinished --max 9"]
    assert [server.command(monitor).code for monitor in monitors] == [0, 0]

    server.pass_time(minutes=2)
    for result in map(server.command, monitors):
        assert result.code == 1
        assert "2 requests wait for the worker. Late: 1, by up to 6 minutes. Keep `run credit` running" in result.out
    counts = {"dead": 0, "failing": 0, "max": 0, "waiting_requests": 2, "late_requests": 1}
    assert server.command("dead-letters check --json").data == counts
    (row,) = server.command("stats --json").data
    assert (row["letters"], row["waiting_requests"], row["alerts"]) == (1, 2, 1)
    metrics = dict(re.findall(r"^(\w+){.*} (\d+)$", server.command("stats --prometheus").out, re.MULTILINE))
    assert 360 <= int(metrics.pop("inbox_request_lateness_seconds")) < 3600
    assert metrics == {"inbox_dead_letters": "1", "inbox_alerts": "1", "inbox_waiting_requests": "2"}

    server.work()
    assert [server.command(monitor).code for monitor in monitors] == [0, 0]


@ON_TWO_DATABASES
def test_why_follows_a_request(queued):
    server = queued(GITHUB)
    id = 'a-"%'
    server.push(id)
    assert server.command("why a --json").data[0]["status"] == "unknown"
    (summary,) = server.command(f"why {id} --json").data
    assert (summary["status"], summary["letters"]) == ("waiting", [])
    assert "`run credit` applies it" in summary["meaning"]
    server.pass_time(minutes=6)
    assert "Keep `run credit` running" in server.command(f"why {id}").out
    server.take()
    server.pass_time(hours=-1)
    assert "A worker has taken its request." in server.command(f"why {id}").out


def test_why_admits_that_it_cannot_find_a_request_without_a_key(queued):
    server = queued(SPECS["each"])
    server.post_batch("a")
    assert "or its request waits for `run`" in server.command("why a").out


@ON_TWO_DATABASES
def test_a_failing_event_is_one_entry_that_a_replay_retries_now(queued):
    server = queued(GITHUB)
    fail(server, "a")
    server.age(days=1)
    assert server.listed() == [("a", "failed", 1)]
    (request,) = server.requests
    why = server.command("why a").out
    assert f"retries its request at {server.identities.due_at(request.identity):%Y-%m-%d %H:%M:%S} UTC" in why
    assert "broker" not in why
    assert server.command("unfinished --json").data["messages"][0]["meaning"] in why

    replay = advice(why, "dead-letters replay")
    assert server.command(replay).code == 1
    assert (server.listed(), [row.identity for row in server.requests]) == ([("a", "failed", 1)], [request.identity])

    server.errors.clear()
    assert server.command(replay).code == 0
    assert (server.effects, server.rows) == (Counter("a"), [])


@pytest.mark.parametrize(
    ("on", "spec"), [("sqlite", "each"), ("sqlite", "own"), ("sqlite", "cloudevents"), ("postgresql", "each")]
)
def test_drop_waits_until_no_retry_can_bring_an_event_back(queued, spec):
    server = queued(SPECS[spec])
    permanent = server.package.runtime.PermanentFailure()
    server.errors.update(alone=permanent, dead=permanent, failing=LookupError())
    server.post_batch("alone")
    server.post_batch("dead", "failing", "good")
    server.work()
    assert server.command("dead-letters drop --consumer credit --yes").out.startswith("1 dropped\n2 skipped")
    drops = [f"dead-letters drop {row['id']}" for row in server.command("dead-letters list --json").data]
    for result in map(server.command, drops):
        assert result.code == 3
        assert "make the handler raise PermanentFailure" in result.err

    server.errors["failing"] = permanent
    server.pass_time(days=1)
    server.work()
    assert [server.command(drop).code for drop in drops] == [0, 0]
    assert (server.effects, server.rows) == (Counter(["good"]), [])


def test_a_failure_from_before_the_worker_needs_a_replay(start):
    before = start(GITHUB.replace(", worker: true", ""))
    before.errors["a"] = LookupError()
    QueuedServer.push(before, "a")
    server = redeploy(before, GITHUB)
    why = server.command("why a").out
    assert "No stored request retries it" in why
    assert server.command(advice(why, "dead-letters replay")).code == 0
    assert (server.effects, server.rows) == (Counter("a"), [])


@ON_TWO_DATABASES
def test_the_requests_of_a_removed_consumer_alert_and_can_be_dropped(queued):
    before = queued(GITHUB)
    for id in "abc":
        before.push(id)
    server = redeploy(before, GITHUB.replace("consumers: [credit]", "consumers: {credit: {stored_as: other}}"))
    assert server.command("dead-letters check").code == 1
    assert server.listed() == [(id, "waiting", 0) for id in "abc"]
    assert server.command(advice(server.command("why a").out, "dead-letters drop")).code == 0
    assert server.command("dead-letters drop --until 0s --yes").out == "2 dropped\n"
    assert server.command("dead-letters check").code == 0


@ON_TWO_DATABASES
def test_without_the_worker_its_requests_alert_and_are_replayed(queued):
    before = queued(GITHUB)
    fail(before, "a")
    for id in "bcc":
        before.push(id)
    server = redeploy(before, GITHUB.replace(", worker: true", ""), Server)
    assert server.command("dead-letters check").code == 1
    assert server.command("dead-letters drop --consumer credit --yes").out.startswith("0 dropped")
    assert server.command(advice(server.command("why b").out, "dead-letters replay")).code == 0
    assert server.command("dead-letters replay --all").code == 0
    assert (server.effects, server.rows) == (Counter("abc"), [])


@pytest.mark.parametrize("spec", ["each", "own"])
def test_without_the_worker_its_batches_are_replayed(queued, spec):
    before = queued(SPECS[spec])
    before.post_batch("a", "b")
    before.post_batch("c")
    server = redeploy(before, SPECS[spec].replace(", worker: true", ""), Server)
    assert server.command("dead-letters check").code == 1
    assert server.command("dead-letters replay --all").code == 0
    assert (server.effects, server.rows) == (Counter("abc"), [])


@ON_EACH_DATABASE
def test_purge_counts_from_the_arrival_of_the_oldest_request(queued):
    server = queued(SPECS["each"])
    server.post_batch("expired", "resent")
    server.work()
    server.post_batch("resent")
    server.age(days=100)  # The resend has waited for longer than the retention period of 60 days.
    for id, days in [("expired", 161), ("resent", 159)]:
        age_markers(server, days, server.package.models.Marker.message_id == id)
    assert server.command("purge --json").data == {"rows": 1}
    server.work()
    assert server.effects == Counter(["expired", "resent"])
    assert server.command("purge --json").data == {"rows": 1}


def test_purge_keeps_the_original_marker_of_an_accepted_payload_that_may_be_resent(queued):
    fingerprinted = "messages: {Event: {text: text}}\nconsumers: {credit: {handles: Event, fingerprint: all}}"
    server = queued(SPECS["each"].replace("consumers: [credit]", fingerprinted))
    server._harness.set_handler("credit", lambda session, event: server.calls.append(event.text))
    for text in ["first", "second"]:
        server.post_batch("a", text=text)
        server.work()
    assert server.command(f"dead-letters replay {server.letters[0].id} --accept-payload").code == 0
    server.post_batch("a", text="second")
    server.age(days=100)
    age_markers(server, 200, server.package.models.Marker.consumer == "credit")
    assert server.command("purge --json").data == {"rows": 0}
    server.work()
    assert server.calls == ["first", "second"]


def test_dropping_a_parked_event_keeps_its_request_from_repeating_it(queued):
    server = queued(GITHUB.replace("[credit]", "{credit: {effect: external, lease: 60s, on_unknown: park}}"))

    def time_out(*arguments):
        server.calls.append("a")
        raise TimeoutError

    server._harness.set_handler("credit", time_out)
    server.push("a")
    server.work()
    assert len(server.requests) == 1
    assert server.command("sweep").code == server.command("stats").code == 0
    assert server.command(advice(server.command("why a").out, "dead-letters drop")).code == 0
    server.pass_time(days=1)
    server.work()
    assert (server.calls, server.rows) == (["a"], [])


def test_without_the_worker_its_ignored_requests_can_be_dropped(queued):
    typed = "messages: {Issue: {id: text}}\nconsumers: {credit: {handles: {issues: Issue}, ignore: [push]}}"
    spec = GITHUB.replace("consumers: [credit]", typed)
    before = queued(spec)
    before.push("a")
    server = redeploy(before, spec.replace(", worker: true", ""), Server)
    assert "`drop` with --ignored" in server.command("dead-letters replay --all").out
    assert server.command("dead-letters drop --ignored --yes").out == "1 dropped\n"


def test_prometheus_names_the_setting_that_it_needs(queued):
    result = queued(GITHUB).command("stats --prometheus")
    assert (result.code, "needs `telemetry: true`" in result.err) == (2, True)
