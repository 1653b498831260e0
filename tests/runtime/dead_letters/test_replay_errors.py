"""A failed replay stores its error, unless that would change a decision."""

import sys
from datetime import UTC, datetime

import pytest
import sqlalchemy as sa

from tests.runtime.dead_letters.harness import FAIL_LOCATION, fail
from tests.runtime.dead_letters.letter_states import overtake_replay
from tests.runtime.dead_letters.letter_table import each_database, sqlite_only

STATE_CLASSES = ["orders.guards.AtomicityError", "orders.batches.MarkersCommitted", "orders.decoding.Undecodable"]


def changes_of_replay(letter_table, handler):
    """Replay the only dead letter, and return the columns that changed."""

    def read_row():
        with letter_table.harness.engine.connect() as connection:
            return connection.execute(sa.select(letter_table.model)).mappings().one()

    before = read_row()
    letter_table.harness.set_handler("credit", handler)
    assert "failed again" in letter_table.run("replay --all").out
    return {name: value for name, value in read_row().items() if value != before[name]}


@each_database
@pytest.mark.parametrize("columns", [{"reason": "permanent"}, {"reason": "died", "error_class": None}])
def test_only_the_error_and_its_time_are_stored(letter_table, columns):
    letter_table.add(last_at=datetime(2020, 3, 1, tzinfo=UTC), **columns)
    changes = changes_of_replay(letter_table, fail)
    assert changes.keys() == {"error_class", "error", "last_at"}
    assert changes["error_class"] == "builtins.LookupError"
    assert changes["error"] == f"no such account\nRaised at {FAIL_LOCATION}"


@sqlite_only
@pytest.mark.parametrize("error_class", STATE_CLASSES)
def test_a_class_that_is_state_is_not_replaced(letter_table, error_class):
    letter_table.add(error_class=error_class)
    assert changes_of_replay(letter_table, fail) == {}


@sqlite_only
def test_such_a_class_is_kept_if_it_arrives_during_the_replay(letter_table, monkeypatch):
    letter = letter_table.add()
    change = {"error_class": STATE_CLASSES[0]}
    overtake_replay(monkeypatch, letter_table.harness.package, lambda: letter_table.change(letter, **change))
    assert changes_of_replay(letter_table, fail) == change


@sqlite_only
@pytest.mark.parametrize("columns", [{}, {"body": b"{"}], ids=["atomicity", "undecodable"])
def test_such_a_class_is_not_introduced(letter_table, columns):
    letter_table.add(**columns)
    assert changes_of_replay(letter_table, lambda session, message: session.commit()) == {}


@sqlite_only
def test_a_new_text_of_the_same_class_is_stored(letter_table):
    letter_table.add(letter_table.harness.package.AtomicityError)
    assert "commit" in changes_of_replay(letter_table, lambda session, message: session.commit())["error"]


@pytest.mark.parametrize("harness", ["postgresql sync"], indirect=True)
def test_a_lost_connection_does_not_replace_the_error(letter_table):
    letter_table.add()
    disconnect = sa.text("SELECT pg_terminate_backend(pg_backend_pid())")
    assert changes_of_replay(letter_table, lambda session, message: session.execute(disconnect)) == {}


@pytest.mark.parametrize("harness", ["sqlite sync", "postgresql async"], indirect=True)
def test_a_handler_that_cannot_be_imported_stops_the_replay(harness, letter_table, monkeypatch):
    harness.set_handler("credit", harness.apply)
    first = letter_table.add()
    _, parked = letter_table.park()
    before = letter_table.run("list --json").data
    monkeypatch.setitem(sys.modules, f"{harness.package.__name__}.handlers.mail", None)
    for arguments in ("--all", "--all --dry-run", f"{first} {parked} --not-done"):
        result = letter_table.run(f"replay {arguments}")
        assert (result.code, result.out) == (2, "")
        assert "cannot import the handler" in result.err
        assert letter_table.run("list --json").data == before
    assert letter_table.run("replay --all --consumer credit").out == f"{first}: handled\n"
