"""A resend of a dead event runs if `replay --all` would run it without consent, unless the event has crashed."""

import re
from collections import Counter
from contextlib import suppress
from dataclasses import replace

import pytest
from sqlalchemy.exc import TimeoutError as PoolTimeout

from inboxgen.model.history import History
from inboxgen.spec import load_tolerating
from tests.runtime.webhooks.batches import SPECS, Crash, Server, stripe_event
from tests.support.generated import package_sources

on_every_database = pytest.mark.parametrize("on", ["sqlite", "postgresql", "mysql", "mariadb"])
both_apis = pytest.mark.parametrize("kind", ["each", "own"])


@pytest.fixture
def kind():
    return "each"


@pytest.fixture
def server(start, kind):
    """A server on which the event "a" is dead, and whose handler has been fixed since."""
    server = start(SPECS[kind])
    server.errors["a"] = LookupError()
    assert [server.post_batch("a") for _ in range(3)] == [503, 503, 204]
    server.errors.clear()
    server.calls.clear()
    return server


def logged_command(server, caplog):
    (command,) = re.findall(rf"`python -m {server.package.name} (.*?)`", caplog.messages[-1])
    return command


@on_every_database
@both_apis
def test_a_resend_keeps_one_row_until_it_is_applied(server):
    (before,) = server.command("dead-letters list --json").data
    server.errors["a"] = ZeroDivisionError()
    assert server.post_batch("a", nonce="1") == 204
    (after,) = server.command("dead-letters list --json").data
    assert (after["id"], after["state"], server.listed()) == (before["id"], "dead", [("a", "failed", 4)])
    assert "ZeroDivisionError" in after["error_class"]

    server.errors.clear()
    assert [server.post_batch("a", nonce=nonce) for nonce in "23"] == [204, 204]
    assert (server.calls, server.effects, server.rows) == (["a", "a"], Counter("a"), [])


@pytest.mark.parametrize("error", [LookupError, PoolTimeout])
def test_a_failed_resend_logs_a_command_that_works(server, error, caplog):
    server.errors["a"] = error()
    assert server.post_batch("a") == 204
    assert "dead-lettered (attempt 4). To retry it" in caplog.messages[-1]
    command = logged_command(server, caplog)
    assert [(row.state, row.reason) for row in server.rows] == [("dead", "failed")]
    server.errors.clear()
    assert server.command(command).code == 0
    assert (server.effects, server.rows) == (Counter("a"), [])


def test_a_resend_after_a_permanent_failure_is_applied(start):
    server = start(SPECS["stripe"])
    server.errors["a"] = server.package.runtime.PermanentFailure()
    assert (server.post(stripe_event(2)), server.listed()) == (204, [("a", "permanent", 1)])
    server.errors.clear()
    assert (server.post(stripe_event(1)), server.effects, server.rows) == (204, Counter("a"), [])


@both_apis
@pytest.mark.parametrize(("earlier_failures", "crashes"), [(0, 3), (1, 1)], ids=["died", "died in a resend"])
@pytest.mark.combine("kind", "crashes")
def test_an_event_that_crashed_is_left_to_replay(start, kind, earlier_failures, crashes, caplog):
    server = start(SPECS[kind])
    server.errors["a"] = server.package.runtime.PermanentFailure()
    for _ in range(earlier_failures):
        server.post_batch("a")
    server.errors["a"] = Crash()
    for _ in range(crashes):
        with pytest.raises(Crash):
            server.post_batch("a")
    for nonce in "12":
        assert server.post_batch("a", nonce=nonce) == 204
        command = logged_command(server, caplog)
    assert server.listed() == [("a", "died", earlier_failures + crashes)]
    server.errors.clear()
    assert (server.command(command).code, server.effects) == (0, Counter("a"))


def test_an_event_whose_marker_may_be_purged_needs_consent(server, caplog):
    server.age(days=61)
    assert server.post_batch("b", "a") == 204
    assert "older than the retention period" in caplog.messages[-1]
    command = logged_command(server, caplog)
    assert (server.calls, server.listed()) == (["b"], [("a", "failed", 3)])
    assert (server.command(f"{command} --yes").code, server.effects) == (0, Counter("ab"))


def test_a_resend_of_an_event_that_another_body_has_applied_is_a_duplicate(server):
    assert [server.post_batch("a", text="corrected"), server.post_batch("a")] == [204, 204]
    assert (server.calls, server.rows) == (["a"], [])


@pytest.mark.parametrize(
    ("module", "owner", "method"),
    [
        ("webhooks.resends", "Resends", "admit"),
        ("dead_letters.attempts.table_attempts_sync", "TableAttempt", "consume"),
    ],
)
@pytest.mark.parametrize("on", ["postgresql"])
def test_overlapping_resends_run_the_handler_once(server, monkeypatch, module, owner, method):
    owner = getattr(server.package.core(module), owner)
    step = getattr(owner, method)
    statuses = []

    def after_another_resend(*arguments, **options):
        monkeypatch.setattr(owner, method, step)
        statuses.append(server.post_batch("a"))
        return step(*arguments, **options)

    monkeypatch.setattr(owner, method, after_another_resend)
    assert (server.post_batch("a"), statuses) == (204, [204])
    assert (server.calls, server.effects, server.rows) == (["a"], Counter("a"), [])


def test_a_resend_does_not_repeat_an_effect_with_an_unknown_result(start, caplog):
    server = start(SPECS["each"].replace("[credit]", "{credit: {effect: external, lease: 1m, on_unknown: park}}"))

    def time_out(message, claim):
        server.calls.append(message["id"])
        raise TimeoutError

    getattr(server.package, "handlers.credit").handle = time_out
    assert [server.post_batch("a") for _ in range(4)] == [503, 204, 204, 204]
    assert "--not-done" in server.command(logged_command(server, caplog)).out
    assert (server.calls, [row.reason for row in server.rows]) == (["a"], ["parked"])


def test_an_event_that_is_too_large_to_store_keeps_being_retried(start, monkeypatch):
    server = start(SPECS["each"])
    monkeypatch.setattr(server.package.core("dead_letters.writing"), "_MAX_STATEMENT_SIZE", 0)
    server.errors["a"] = LookupError()
    assert [server.post_batch("a") for _ in range(5)] == [503] * 5
    server.errors.clear()
    assert (server.post_batch("a"), server.effects, server.rows) == (204, Counter("a"), [])


def test_a_resend_of_a_permanent_failure_that_is_too_large_to_store_is_counted(start, monkeypatch):
    server = start(SPECS["each"])
    monkeypatch.setattr(server.package.core("dead_letters.writing"), "_MAX_STATEMENT_SIZE", 0)
    server.errors["a"] = server.package.runtime.PermanentFailure()
    assert [server.post_batch("a") for _ in range(2)] == [503, 503]
    assert server.calls == ["a", "a"]
    assert [(row.reason, row.attempts) for row in server.rows] == [("too large", 2)]


TENANTS_EVENT = [{"id": "a", "tenant": "acme"}]


@pytest.fixture
def tenant_path():
    return "body.tenant"


@pytest.fixture
def with_tenant(start, monkeypatch, kind, tenant_path):
    """A server whose lock file would record that `tenant` was added to the key."""
    spec = (
        SPECS[kind]
        .replace("string(100)}", "string(100), tenant: {type: string(20), backfill: unknown}}")
        .replace("body.id}", f"body.id, tenant: {tenant_path}}}")
    )
    history = History(backfills=(("tenant", "unknown"),))

    def load_with_history(*arguments, **options):
        inbox, tolerated = load_tolerating(*arguments, **options)
        return replace(inbox, history=history), tolerated

    with monkeypatch.context() as patch:
        patch.setattr("inboxgen.spec.load_tolerating", load_with_history)
        package_sources(spec)  # caches them
    return start(spec)


@pytest.mark.parametrize("on", ["sqlite", "postgresql"])
def test_a_resend_does_not_repeat_what_a_former_key_has_recorded(with_tenant, caplog):
    server = with_tenant
    # Between the two migrations of a key change, the table has both unique keys.
    with server.engine.begin() as connection:
        connection.exec_driver_sql("CREATE UNIQUE INDEX former_key ON inbox (message_id, consumer)")
    assert server.post([{"id": "a", "tenant": "unknown"}]) == 204
    assert server.post(TENANTS_EVENT) == 204
    with server.engine.begin() as connection:
        connection.exec_driver_sql("DROP INDEX former_key")

    assert server.post(TENANTS_EVENT) == 204
    assert (server.effects, server.listed()) == (Counter("a"), [("a", "failed", 1)])
    assert "its former key has a marker" in caplog.messages[-1]


def store_before_the_key_change(server, kind, *, crashed=False, **headers):
    """Dead-letter the tenant's event with the package that had no `tenant` in its key."""
    previous = Server(SPECS[kind], server.engine, call=None)
    with server.engine.begin() as connection:
        connection.exec_driver_sql("CREATE UNIQUE INDEX former_key ON inbox (message_id, consumer)")
        connection.exec_driver_sql("ALTER TABLE inbox ALTER tenant SET DEFAULT 'unknown'")
    previous.errors["a"] = Crash() if crashed else LookupError()
    for _ in range(4):
        with suppress(Crash):
            previous.post(TENANTS_EVENT, **headers)
    assert previous.calls
    assert [reason for _, reason, _ in server.listed()] == ["died" if crashed else "failed"]
    with server.engine.begin() as connection:
        connection.exec_driver_sql("DROP INDEX former_key")


@both_apis
@pytest.mark.parametrize("on", ["postgresql"])
def test_an_event_from_before_a_key_change_keeps_one_row_until_it_is_applied(with_tenant, kind):
    server = with_tenant
    store_before_the_key_change(server, kind)
    server.errors["a"] = LookupError()
    assert (server.post(TENANTS_EVENT), len(server.listed())) == (204, 1)
    server.errors.clear()
    assert (server.post(TENANTS_EVENT), server.effects, server.rows) == (204, Counter("a"), [])


@both_apis
@pytest.mark.parametrize("on", ["postgresql"])
@pytest.mark.parametrize(("crashed", "days"), [(True, 0), (False, 61)], ids=["crashed", "too old"])
@pytest.mark.combine("kind", "crashed")
def test_an_event_from_before_a_key_change_needs_the_same_consent(with_tenant, kind, crashed, days, caplog):
    server = with_tenant
    store_before_the_key_change(server, kind, crashed=crashed)
    server.age(days=days)
    assert (server.post(TENANTS_EVENT), server.calls, len(server.listed())) == (204, [], 1)
    assert server.command(f"{logged_command(server, caplog)} --yes").code == 0
    assert (server.post(TENANTS_EVENT), server.effects, server.rows) == (204, Counter("a"), [])


@pytest.mark.parametrize(("on", "tenant_path"), [("postgresql", "header.tenant")])
def test_another_tenants_event_with_the_same_body_leaves_the_dead_letter(with_tenant, kind):
    server = with_tenant
    store_before_the_key_change(server, kind, tenant="acme")
    before = server.listed()
    assert (server.post(TENANTS_EVENT, tenant="other"), server.listed()) == (204, before)
    assert (server.post(TENANTS_EVENT, tenant="acme"), server.effects, server.rows) == (204, Counter("aa"), [])
