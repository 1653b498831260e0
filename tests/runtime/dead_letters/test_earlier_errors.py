"""The error of an earlier attempt at an external effect is not reported as the result of a later one."""

from importlib import import_module
from unittest.mock import Mock

import pytest
import sqlalchemy as sa

from tests.runtime.dead_letters.letter_table import each_database, sqlite_only


class Killed(BaseException):
    """Ends an attempt without a result."""


def crash(message, claim):
    raise Killed


def refuse(harness):
    def handle(message, claim):
        raise harness.package.NotApplied("connection refused")

    assert harness.deliver("mail", handle) == "again"


def error_after_crash(harness):
    with pytest.raises(Killed):
        harness.deliver("mail", crash, redelivered=True)
    (letter,) = harness.letters
    return letter.error_class, letter.error


@each_database
def test_a_retry_erases_the_error(harness):
    refuse(harness)
    assert error_after_crash(harness) == (None, None)
    assert harness.letters[0].retries == 1


@sqlite_only
@pytest.mark.parametrize("error", [ImportError("no httpx"), sa.exc.TimeoutError("pool")], ids=["counted", "transient"])
def test_the_first_attempt_erases_an_error_from_before_the_claim(harness, error):
    harness.note("mail")
    harness.record(error, "mail")
    assert harness.letters[0].error
    assert error_after_crash(harness) == (None, None)


@sqlite_only
def test_a_class_that_is_state_is_kept(harness):
    harness.record(harness.package.AtomicityError("the handler committed"), "mail")
    assert error_after_crash(harness)[0].endswith("AtomicityError")


@sqlite_only
def test_a_failed_replay_stores_its_error(letter_table):
    message, letter = letter_table.park()
    message.set_handler("mail", lambda message, claim: 1 / 0)
    assert letter_table.run(f"replay {letter} --not-done").code == 1
    assert message.letters[0].error_class == "builtins.ZeroDivisionError"


@sqlite_only
def test_a_failure_to_erase_neither_runs_the_handler_nor_parks(harness, monkeypatch):
    def time_out(*arguments):
        raise sa.exc.TimeoutError("pool")

    refuse(harness)
    with monkeypatch.context() as patch:
        module = import_module(f"{harness.package.__name__}._core.dead_letters.past_failures_sync")
        patch.setattr(module, "write_with_retries", time_out)
        assert harness.deliver("mail", crash, redelivered=True) == "again"
    assert harness.deliver("mail", redelivered=True) == "PROCESSED"


@sqlite_only
@pytest.mark.parametrize(
    ("consumer", "is_counted", "erasures"), [("mail", True, 1), ("mail", False, 0), ("credit", True, 0)]
)
def test_only_a_counted_external_attempt_has_the_statement(harness, consumer, is_counted, erasures):
    harness.record(KeyError("amount"), consumer)
    noted = harness.note(consumer) if is_counted else None
    statements = []

    def record(connection, cursor, statement, *_):
        statements.append(statement)

    sa.event.listen(harness.engine, "before_cursor_execute", record)
    try:
        assert harness.consume(consumer, None, noted).outcome.name == "PROCESSED"
    finally:
        sa.event.remove(harness.engine, "before_cursor_execute", record)
    assert sum(text.startswith("UPDATE") and "dead_letters" in text for text in statements) == erasures


def park_after_crash(letter_table, *, is_counted):
    """Refuse the call, crash during the next attempt, and park the message. Return its dead letter's id."""
    harness = letter_table.harness
    refuse(harness)
    with pytest.raises(Killed):
        harness.deliver("mail", crash, redelivered=is_counted)
    marker = harness.package.Marker
    letter_table.execute(sa.update(marker).filter_by(message_id=harness.id).values(leased_until=marker.received_at))
    assert harness.deliver("mail", redelivered=True) == "dead"
    return harness.letters[0].id


@each_database
@pytest.mark.parametrize("is_counted", [True, False], ids=["retry", "second copy"])
def test_no_result_is_shown_after_a_crash(letter_table, is_counted):
    letter = park_after_crash(letter_table, is_counted=is_counted)
    assert "no result was reported" in letter_table.run("list").out
    shown = letter_table.run(f"show {letter}").out
    assert "\nerror: no result was reported\n" in shown
    assert "error_class" not in shown
    for command in ("list", f"show {letter}"):
        (row,) = letter_table.run(f"{command} --json").data
        assert (row["error"], row["error_class"], row["location"]) == (None, None, None)


@sqlite_only
@pytest.mark.parametrize("selection", ["--all", "--all --error NotApplied"])
def test_not_done_needs_the_id_of_a_checked_message(letter_table, selection):
    letter = park_after_crash(letter_table, is_counted=False)
    calls = []
    letter_table.harness.set_handler("mail", lambda message, claim: calls.append(message))
    rejected = letter_table.run(f"replay {selection} --not-done")
    assert (rejected.code, calls) == (2, [])
    assert "Pass the ID of each message" in rejected.err
    assert letter_table.run(f"replay {letter} --not-done").code == 0
    assert len(calls) == 1


@sqlite_only
def test_a_current_error_is_shown_and_selects_its_message(letter_table):
    harness = letter_table.harness
    refuse(harness)
    letter_table.change(harness.letters[0].id, state="dead", reason="expired")
    assert "NotApplied: connection refused" in letter_table.run("list").out
    harness.set_handler("mail", harness.apply)
    assert letter_table.run("replay --all --error NotApplied").code == 0
    assert harness.letters == []


@sqlite_only
def test_an_interrupted_replay_no_longer_matches_its_filter(letter_table):
    message, letter = letter_table.park()
    message.set_handler("mail", crash)
    assert letter_table.listed("--error LookupError") == [letter]
    with pytest.raises(Killed):
        letter_table.run(f"replay {letter} --not-done")
    assert letter_table.listed("--error LookupError") == []


@sqlite_only
@pytest.mark.parametrize("reason", ["mismatch", "waiting"])
def test_a_row_without_an_unfinished_attempt_lacks_no_result(letter_table, reason):
    letter = letter_table.add()
    letter_table.change(letter, reason=reason, error=None, error_class=None)
    assert "no result" not in letter_table.run("list").out + letter_table.run(f"show {letter}").out


def assert_unconfirmed(letter_table, letter, error_class):
    """Assert that only `show` mentions the stored error, and not as the result."""
    for command in ("list", "summary"):
        assert error_class not in letter_table.run(command).out
    assert letter not in letter_table.listed(f"--error {error_class}")
    assert letter_table.run(f"drop --error {error_class} --yes").out == "0 dropped\n"
    (row,) = letter_table.run(f"show {letter} --json").data
    assert (row["error"], row["error_class"]) == (None, None)
    assert f".{error_class}: " in row["unconfirmed_error"]
    assert letter in letter_table.listed(f"--error {row['reason']}")


def release(message, letter_table):
    """Declare that the effect did not happen, and leave the dead letter as it is."""
    marker = message.package.Marker
    letter_table.execute(
        sa.update(marker).filter_by(message_id=message.id).values(state="in progress", leased_until=None)
    )


@each_database
def test_the_error_of_the_latest_attempt_is_its_result(letter_table):
    _, letter = letter_table.park()
    (row,) = letter_table.run(f"show {letter} --json").data
    assert (row["error_class"], "unconfirmed_error" in row) == ("builtins.LookupError", False)
    assert ("Claim token" in row["error"], bool(row["location"])) == (False, True)
    assert [row["error"] for row in letter_table.run("summary --json").data] == ["LookupError"]
    assert letter_table.listed("--error LookupError") == [letter]


@each_database
def test_an_attempt_that_was_not_counted_outdates_any_error(letter_table):
    message, letter = letter_table.park()
    release(message, letter_table)
    assert letter_table.listed("--error LookupError") == [letter]
    with pytest.raises(Killed):
        message.consume("mail", crash)
    assert_unconfirmed(letter_table, letter, "LookupError")


@sqlite_only
def test_a_subclass_of_not_applied_is_outdated_too(letter_table):
    harness = letter_table.harness

    class Refused(harness.package.NotApplied):
        pass

    assert harness.deliver("mail", Mock(side_effect=Refused("no connection"))) == "again"
    with pytest.raises(Killed):
        harness.deliver("mail", crash)
    assert_unconfirmed(letter_table, harness.letters[0].id, "Refused")


@sqlite_only
def test_an_error_that_is_written_after_the_next_attempt_began_is_not_its_result(letter_table):
    harness = letter_table.harness
    with pytest.raises(LookupError) as first:
        harness.consume("mail", Mock(side_effect=LookupError("no route")))
    release(harness, letter_table)
    with pytest.raises(Killed):
        harness.consume("mail", crash)
    harness.record(first.value, "mail")
    assert_unconfirmed(letter_table, harness.letters[0].id, "LookupError")


@sqlite_only
def test_an_error_that_the_caller_has_wrapped_is_still_the_result(letter_table):
    harness = letter_table.harness
    with pytest.raises(LookupError) as raised:
        harness.consume("mail", Mock(side_effect=LookupError("no route")))
    wrapped = RuntimeError("mail failed")
    wrapped.__cause__ = raised.value
    harness.record(wrapped, "mail")
    assert letter_table.listed("--error RuntimeError") == [harness.letters[0].id]


@sqlite_only
def test_an_error_from_an_earlier_release_is_readable_but_unconfirmed(letter_table):
    _, letter = letter_table.park()
    letter_table.change(letter, error="no route\nRaised at mail.py:7 in handle")
    assert_unconfirmed(letter_table, letter, "LookupError")
    shown = "unconfirmed_error: builtins.LookupError: no route (at mail.py:7 in handle)\n"
    assert shown in letter_table.run(f"show {letter}").out
