"""A failing event has its requests and a row of its own. They end together, and each request has its own attempts."""

from collections import Counter
from datetime import UTC, datetime, timedelta
from functools import cache

import pytest
from sqlalchemy import text, update

from tests.runtime.webhooks.batches import push as pubsub_push
from tests.runtime.webhooks.batches import stripe_event
from tests.runtime.webhooks.queue.queued import GITHUB, SPECS, redeploy
from tests.support import shop


def push(server, key, **body):
    server.post(body, **{"x-github-delivery": key, "x-github-event": "push"})


def next_round(server):
    server.pass_time(days=1)
    server.work()


def id_of(server, text):
    (row,) = [row for row in server.letters if text in f"{row.message_key} {row.body}"]
    return row.id


@pytest.mark.parametrize("spec", ["stripe", "each", "own"])
def test_copies_do_not_use_up_the_attempts(queued, spec, monkeypatch):
    server = queued(SPECS[spec])  # `max_failures` is 3.
    # On a busy machine, a short delay would end within one round.
    monkeypatch.setattr(server.package.core("deliveries.rules"), "uniform", lambda low, high: 100)
    server.errors["a"] = LookupError()
    for _ in range(4):
        server.post(stripe_event(1)) if spec == "stripe" else server.post_batch("a", "good")
    states = []
    for _ in range(3):
        next_round(server)
        states += [row.state for row in server.letters if row.message_key]
    assert (states, server.requests) == (["failing", "failing", "dead"], [])
    assert server.effects == Counter([] if spec == "stripe" else ["good"])


def test_a_resend_gets_all_of_its_attempts(queued, monkeypatch):
    server = queued(GITHUB.replace("max_failures: 3", "max_failures: 2"))
    monkeypatch.setattr(server.package.core("deliveries.rules"), "uniform", lambda low, high: 100)
    server.errors["a"] = LookupError()
    for _ in range(3):
        server.push("a")
        server.work()
    assert [row.state for row in server.letters] == ["failing"]
    server.errors.clear()
    next_round(server)
    assert (server.effects, server.rows) == (Counter("a"), [])


@pytest.mark.parametrize("spec", ["stripe", "pubsub", "each", "cloudevents"])
def test_drop_ends_every_copy_of_a_single_event(queued, spec):
    server = queued(SPECS[spec])
    server.errors["a"] = LookupError()
    for number in (1, 2):
        bodies = {"stripe": stripe_event(number), "pubsub": pubsub_push(number)}
        server.post(bodies[spec]) if spec in bodies else server.post_batch("a")
    server.work()
    (letter,) = server.command("dead-letters list --json").data
    assert server.command(f"dead-letters drop {letter['id']} --dry-run").code == 0
    assert len(server.requests) == 2
    assert (server.command(f"dead-letters drop {letter['id']}").code, server.rows) == (0, [])


def test_drop_keeps_the_request_of_another_event_with_the_same_body(queued):
    server = queued(SPECS["cloudevents"])
    server.errors["a"] = LookupError()
    for id in ["first", "second"]:
        headers = {"ce-specversion": "1.0", "ce-id": id, "ce-source": "s", "content-type": "application/json"}
        server.post({"id": "a"}, **headers)
    server.work()
    assert server.command(f"dead-letters drop {id_of(server, 'first')}").code == 0
    server.errors.clear()
    next_round(server)
    assert (server.effects, server.rows) == (Counter("a"), [])


def test_drop_keeps_a_resend_that_has_had_no_attempt(queued):
    server = queued(GITHUB)
    server.errors["a"] = server.package.runtime.PermanentFailure()
    server.push("a")
    server.work()
    server.push("a")
    assert server.command(f"dead-letters drop {id_of(server, 'a')}").code == 0
    assert [row.reason for row in server.rows] == ["waiting"]


@pytest.mark.parametrize("on", ["postgresql"])
def test_drop_changes_nothing_if_a_worker_is_faster(queued, monkeypatch):
    server = queued(GITHUB)
    server.errors["a"] = LookupError()
    server.push("a")
    server.push("a")
    server.work()
    server.pass_time(days=1)
    dropping = server.package.core("dead_letters.commands.dropping")
    end_requests = dropping.end_requests
    monkeypatch.setattr(dropping, "end_requests", lambda *arguments: (server.take(1), end_requests(*arguments)))
    assert (server.command(f"dead-letters drop {id_of(server, 'a')}").code, len(server.rows)) == (3, 3)


@pytest.mark.parametrize("has_retried", [False, True])
def test_a_failing_event_whose_type_is_now_ignored_can_be_dropped(queued, has_retried):
    typed = "messages: {Push: {id: text}}\nconsumers: {credit: {handles: {push: Push}}}"
    spec = GITHUB.replace("consumers: [credit]", typed)
    before = queued(spec)
    before._harness.set_handler("credit", lambda session, message: 1 / 0)
    before.push("a")
    before.work()
    server = redeploy(before, spec.replace("{push: Push}", "{issues: Push}, ignore: [push]"))
    if has_retried:
        next_round(server)
    assert (server.command("dead-letters drop --ignored --yes").out, server.rows) == ("1 dropped\n", [])


def test_no_count_calls_a_failing_event_a_dead_letter(queued):
    server = queued(GITHUB)
    server.errors["a"] = LookupError()
    server.push("a")
    server.work()
    server.age(days=1)
    result = server.command("dead-letters check")
    assert result.code == 1
    assert result.out.startswith("0 dead letters\n1 failing message needs review. Run `unfinished`.\n")
    counts = server.command("dead-letters check --json").data
    assert (counts["dead"], counts["failing"]) == (0, 1)
    stats = server.command("stats").out
    assert "\n1 failing message needs review. Run `unfinished`.\n" in stats
    assert "dead letter" not in stats


@pytest.mark.parametrize("on", ["sqlite", "mysql", "mariadb"])
def test_drop_keeps_the_request_of_a_key_that_differs_in_case(queued):
    server = queued(GITHUB)
    server.errors["a"] = LookupError()
    push(server, "evt_X", id="a")
    push(server, "evt_x", id="a")
    server.work()
    assert len(server.requests) == 2
    assert server.command(f"dead-letters drop {id_of(server, 'evt_X')}").code == 0
    assert ["evt_x" in row.message_key for row in server.rows] == [True, True]


def test_drop_keeps_the_request_of_other_content(queued):
    server = queued(GITHUB)
    server.errors.update(first=LookupError(), second=LookupError())
    push(server, "reused", id="first")
    push(server, "reused", id="second")
    server.work()
    assert server.command(f"dead-letters drop {id_of(server, 'first')}").code == 0
    server.errors.clear()
    next_round(server)
    assert (server.effects, server.rows) == (Counter(["second"]), [])


def test_drop_ends_an_event_that_crashes_the_worker(queued):
    server = queued(GITHUB)
    server.errors["a"] = LookupError()
    server.push("a")
    server.work()
    for _ in range(2):  # The second call finds that the retry was interrupted.
        server.pass_time(days=1)
        server.take()
    assert [row.reason for row in server.requests] == ["died"]
    assert (server.command(f"dead-letters drop {id_of(server, 'a')}").code, server.rows) == (0, [])


def test_drop_rejects_an_event_that_has_a_running_request(queued):
    server = queued(GITHUB)
    server.errors["a"] = LookupError()
    server.push("a")
    server.push("a")
    server.work()
    server.pass_time(days=1)
    server.take(1)
    assert (server.command(f"dead-letters drop {id_of(server, 'a')}").code, len(server.rows)) == (3, 3)


@pytest.mark.parametrize("on", ["sqlite", "postgresql", "mariadb"])
def test_a_replay_ends_the_requests_of_what_it_applied(queued):
    server = queued(GITHUB)
    server.errors.update(a=LookupError(), b=LookupError())
    for id in "aab":
        server.push(id)
    server.work()
    del server.errors["a"]
    server.command("dead-letters replay --all --dry-run")
    assert len(server.requests) == 3
    server.command("dead-letters replay --all")
    assert (server.effects, ['"b"' in row.message_key for row in server.rows]) == (Counter("a"), [True, True])


@pytest.mark.parametrize("on", ["postgresql"])
def test_a_retry_may_change_the_search_path(queued):
    server = queued(GITHUB)
    server.errors["a"] = LookupError()
    server.push("a")
    server.work()

    def apply(session, message):
        session.execute(shop.credit("a"))
        session.execute(text("SET LOCAL search_path TO tenant_7"))

    server._harness.set_handler("credit", apply)
    next_round(server)
    assert (server.effects, server.rows) == (Counter("a"), [])


@pytest.mark.parametrize("on", ["postgresql"])
def test_a_resend_gets_all_of_its_attempts_in_one_process(queued, monkeypatch):
    server = queued(GITHUB)  # `max_failures` is 3.
    monkeypatch.setattr(server.package.core("deliveries.rules"), "uniform", lambda low, high: 100)
    supervisor = server.package.core("worker.supervisor_sync")
    monkeypatch.setattr(supervisor, "History", cache(supervisor.History))  # as if the worker kept running
    server.errors["a"] = LookupError()
    for _ in range(2):
        server.push("a")
        server.work()
    next_round(server)
    assert [(row.reason, row.attempts) for row in server.requests] == [("retrying", 2)] * 2
    assert [row.state for row in server.letters] == ["failing"]


@pytest.mark.parametrize("on", ["postgresql"])
def test_drop_misses_no_request_that_a_worker_takes_and_returns(queued, monkeypatch):
    server = queued(GITHUB)
    server.errors["a"] = LookupError()
    server.push("a")
    server.work()
    server.pass_time(days=1)
    dropper = server.package.core("dead_letters.commands.dropping").Dropper
    end_requests = dropper._end_requests

    def race(*arguments):
        (message,) = server.take(1)
        returning = end_requests(*arguments)
        with server.engine.begin() as connection:
            server.queue.release(connection, [message.raw])
        return returning

    monkeypatch.setattr(dropper, "_end_requests", race)
    code = server.command(f"dead-letters drop {id_of(server, 'a')}").code
    assert (code, len(server.letters), len(server.requests)) in [(0, 0, 0), (3, 1, 1)]


@pytest.mark.parametrize("action", ["drop", "replay"])
def test_ending_one_event_reads_no_body_of_another_request(queued, monkeypatch, action):
    server = queued(GITHUB)
    for id in ["first", "second", "third"]:
        server.errors[id] = LookupError()
        server.push(id)
    server.work()
    server.errors.clear()
    requests = server.package.core("webhooks.queue.requests")
    read, with_body = requests.read, []

    def record(connection, query):
        rows = read(connection, query)
        with_body.extend(row["id"] for row in rows if "body" in row)
        return rows

    monkeypatch.setattr(requests, "read", record)
    (own,) = [row.id for row in server.requests if "second" in row.message_key]
    assert server.command(f"dead-letters {action} {id_of(server, 'second')}").code == 0
    assert (set(with_body), len(server.requests)) == ({own}, 2)


def test_drop_rejects_an_event_whose_retry_is_in_its_external_effect(queued):
    server = queued(GITHUB.replace("[credit]", "{credit: {effect: external, lease: 60s, on_unknown: park}}"))
    server._harness.set_handler("credit", lambda *arguments: 1 / 0)
    server.push("a")
    server.work()
    server.pass_time(days=1)
    server.take(1)
    running = {"state": "in progress", "leased_until": datetime.now(UTC) + timedelta(hours=1)}
    with server.engine.begin() as connection:
        assert connection.execute(update(server.package.models.Marker).values(running)).rowcount == 1
    assert (server.command(f"dead-letters drop {id_of(server, 'a')}").code, len(server.rows)) == (3, 2)
