"""Interruptions, mistaken arguments, empty tables, and claims that outlive their settings."""

import pytest
from sqlalchemy import Engine, NullPool, create_engine, event
from sqlalchemy.orm import sessionmaker

from tests.runtime.external_effects.harness import SPEC
from tests.runtime.external_effects.open_claims import leave
from tests.runtime.external_effects.stored_keys import PER_TENANT, RELEASED_KEY, stored_key, update_markers
from tests.runtime.operations.markers import OLD, left, mark
from tests.support.generated import generated

WITHOUT_EXTERNAL_EFFECTS = """
inbox: orders
dialects: [sqlite]
key: {event: digest}
consumers: [credit]
dead_letters: {max_failures: 1}
telemetry: true
"""


@pytest.fixture
def package(sqlite_url):
    package = generated(WITHOUT_EXTERNAL_EFFECTS)
    package.Marker.metadata.create_all(create_engine(sqlite_url, poolclass=NullPool))
    return package


def test_an_interrupted_command_prints_one_line(inbox_on, call):
    inbox = inbox_on("sqlite")
    mark(inbox, OLD)

    def interrupt(connection, cursor, sql, *_):
        if sql.startswith("DELETE"):
            raise KeyboardInterrupt

    event.listen(Engine, "after_cursor_execute", interrupt)
    try:
        result = call(inbox.package, inbox.engine.url, "purge")
    finally:
        event.remove(Engine, "after_cursor_execute", interrupt)
    assert (result.code, result.err.count("\n")) == (130, 1)
    assert "interrupted" in result.err
    assert left(inbox.package, inbox.engine) == 1


def test_purge_rejects_a_name_in_place_of_a_list(inbox_on):
    inbox = inbox_on("sqlite")
    with pytest.raises(TypeError, match=r"pass \['retired'\]"):
        inbox.package.purge(sessionmaker(inbox.engine), other_consumers="retired")


def test_sweep_rejects_a_negative_limit(inbox_on):
    """SQLite would take it to mean no limit."""
    with pytest.raises(ValueError, match="limit must be 0 or greater"):
        inbox_on("sqlite").sweep(limit=-1)


@pytest.mark.parametrize("on", ["postgresql"])
def test_sweep_includes_the_tenant_in_the_key_of_a_marker_without_attempts(inbox_on, on):
    inbox = inbox_on(on, generated(PER_TENANT))
    inbox.deliver("retry", "a")
    update_markers(inbox, state="parked", attempt=None, claim_idempotency_key=None)
    inbox.sweep()
    assert inbox.ledger.keys("a") == [stored_key(inbox)] != [RELEASED_KEY]


def test_why_does_not_promise_to_sweep_the_claim_of_a_removed_consumer(inbox_on, call):
    inbox = inbox_on("sqlite", generated(SPEC))
    leave(inbox, "park", "a")
    update_markers(inbox, consumer="removed")
    assert inbox.sweep() == (0, 0, 0)
    explanation = call(inbox.package, inbox.engine.url, "why", "a").out
    assert "unknown result: it needs manual review." in explanation


def test_a_hash_must_be_hexadecimal(package, sqlite_url, call):
    result = call(package, sqlite_url, "why", "order-7", "--hashed")
    assert result.code == 2
    assert "--hashed needs hexadecimal values" in result.err


def test_an_empty_list_of_dead_letters(package, sqlite_url, call):
    result = call(package, sqlite_url, "dead-letters", "list")
    assert (result.code, result.out) == (0, package._core.dead_letters.commands.views.NONE_FOUND + "\n")


def test_stats_prints_a_table_unless_gauges_are_requested(package, sqlite_url, call):
    sessions = sessionmaker(create_engine(sqlite_url, poolclass=NullPool))
    package.runtime.consume(sessions, "credit", package.MessageKey(event="a"), None, lambda *_: None)
    header, row, *_ = call(package, sqlite_url, "stats").out.splitlines()
    assert (header.split()[:2], row.split()[:2]) == (["consumer", "markers"], ["credit", "1"])


def test_live_probe_of_an_inbox_without_postgresql(package, sqlite_url, call):
    findings = call(package, sqlite_url, "probe", "--live", "--json").data
    assert "delivery" not in [*findings["unseen"], *(finding["fault"] for finding in findings["findings"])]
