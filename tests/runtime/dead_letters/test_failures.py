"""Failures are counted until the message is dead-lettered. Transient errors are not counted."""

import json
from datetime import UTC, datetime
from decimal import Decimal
from operator import attrgetter
from typing import Any

import pytest
from sqlalchemy import insert
from sqlalchemy.exc import TimeoutError as TimeoutExpired

from tests.runtime.dead_letters.harness import FAIL_LOCATION, Harness, fail
from tests.support.shop import orders


def test_message_is_dead_lettered_after_max_failures(harness: Harness) -> None:
    assert [harness.deliver(handler=fail, redelivered=number > 0) for number in range(3)] == ["again", "again", "dead"]
    assert harness.letter == (3, "dead", "failed")
    (letter,) = harness.letters
    assert letter.error_class == "builtins.LookupError"
    assert letter.error == f"no such account\nRaised at {FAIL_LOCATION}"
    assert (letter.body, letter.headers, letter.consumer) == (harness.body, '{"trace": "t1"}', "credit")
    assert letter.first_at <= letter.last_at
    assert harness.deliver(redelivered=True) == "dead"  # the handler is not called
    assert harness.effects == 0


def test_success_deletes_the_row(harness: Harness) -> None:
    assert harness.deliver(handler=fail) == "again"
    assert harness.letter == (1, "failing", "failed")
    assert harness.deliver(redelivered=True) == "PROCESSED"
    assert (harness.letter, harness.effects) == (None, 1)
    assert harness.deliver(redelivered=True) == "DUPLICATE"
    assert (harness.letter, harness.effects) == (None, 1)


def fail_transiently(session: Any, message: Any) -> None:
    """Raise a transient database error."""
    raise TimeoutExpired("QueuePool limit reached")


def test_transient_errors_are_not_counted(harness: Harness) -> None:
    assert [harness.deliver(handler=fail_transiently, redelivered=again) for again in (False, True, True, True)] == [
        "again"
    ] * 4
    assert harness.letter == (0, "failing", "retrying")  # visible, but not counted
    harness.deliver(handler=fail)
    assert harness.deliver(handler=fail_transiently, redelivered=True) == "again"
    assert harness.letter == (1, "failing", "failed")
    assert harness.deliver(handler=fail, redelivered=True) == "again"
    # The last attempt is marked dead in advance, and a transient error undoes that too.
    assert harness.deliver(handler=fail_transiently, redelivered=True) == "again"
    assert harness.letter == (2, "failing", "failed")
    assert harness.deliver(redelivered=True) == "PROCESSED"


def test_in_progress_is_not_counted(harness: Harness) -> None:
    in_progress = harness.package.Outcome.IN_PROGRESS
    assert harness.note()[:2] == (1, False)
    assert harness.letter == (1, "failing", "at work")
    assert harness.record(in_progress)[:2] == (0, False)
    assert harness.letter is None
    assert harness.record(in_progress)[:2] == (0, False)


def test_repeated_crashes_dead_letter_the_message(harness: Harness) -> None:
    """Only the recorded redeliveries count, because the first delivery records nothing."""
    assert [harness.note()[:2] for _ in range(3)] == [(1, False), (2, False), (3, False)]
    assert harness.letter == (3, "dead", "at work")  # the broker may not redeliver it again
    assert harness.note()[:2] == (3, True)
    assert harness.letter == (3, "dead", "died")


def test_the_last_attempt_can_succeed(harness: Harness) -> None:
    harness.note(), harness.note()
    assert harness.deliver(redelivered=True) == "PROCESSED"
    assert (harness.letter, harness.effects) == (None, 1)


def test_parked_message_is_dead_lettered(harness: Harness) -> None:
    assert harness.deliver("mail", fail) == "again"  # the handler raised, so the result is unknown
    assert harness.deliver("mail", redelivered=True) == "dead"
    assert harness.letter == (2, "dead", "parked")


def test_an_external_success_deletes_the_row(harness: Harness) -> None:
    def refuse(message: Any, claim: Any) -> None:
        raise harness.package.NotApplied("no connection")

    assert harness.deliver("mail", refuse) == "again"
    assert harness.letter == (0, "failing", "retrying")  # visible, but not counted
    harness.record(ValueError("no such account"), "mail")
    assert harness.letter == (1, "failing", "failed")
    assert harness.deliver("mail", redelivered=True) == "PROCESSED"
    assert harness.letter is None


def test_success_clears_the_failures_of_a_consumer_without_markers(harness: Harness) -> None:
    assert harness.deliver("search", fail) == "again"
    assert harness.deliver("search", redelivered=True) == "PROCESSED"
    assert (harness.letter, harness.effects) == (None, 1)


def test_a_mismatch_gets_a_separate_row(harness: Harness) -> None:
    assert harness.deliver(handler=fail) == "again"
    first = harness.body
    assert harness.deliver() == "PROCESSED"  # the producer sent it again, so it is not flagged as redelivered
    for amount in (2, 3):
        harness.amount, harness.body = amount, first.replace(b"1", b"%d" % amount)
        assert harness.deliver(redelivered=amount == 3) == "dead"
    harness.amount, harness.body = 1, first
    assert harness.deliver(redelivered=True) == "DUPLICATE"
    kept = [(letter.body[-2:], letter.reason, letter.state) for letter in harness.letters]
    assert kept == [(b"2}", "mismatch", "dead"), (b"3}", "mismatch", "dead")]


def test_permanent_errors_are_not_retried(harness: Harness) -> None:
    for number, error in enumerate(("AtomicityError", "RefusedWithoutMarker", "decoding.Undecodable"), 1):
        found = attrgetter(error)(harness.package)
        assert harness.record(found("why"))[:2] == (number, True)
    assert harness.letter == (3, "dead", "failed")


def test_failures_are_counted_for_a_message_without_a_key(harness: Harness) -> None:
    harness.body, harness.id = f"no JSON {harness.id}".encode(), ""
    assert [harness.record(ValueError("no id"))[:2] for _ in range(3)] == [(1, False), (2, False), (3, True)]
    (letter,) = harness.letters
    assert (letter.message_key, letter.attempts) == (None, 3)
    harness.body += b"!"
    assert harness.record(ValueError("no id"))[:2] == (1, False)


def test_driver_error_is_stored(harness: Harness) -> None:
    """SQLAlchemy's message would include the statement's parameters."""

    def violate(session: Any, message: Any) -> None:
        for _ in range(2):
            session.execute(insert(orders).values(number=harness.id))

    harness.deliver(handler=violate)
    (letter,) = harness.letters
    assert letter.error_class
    assert "Error" in letter.error_class or "Violation" in letter.error_class
    assert "[SQL" not in letter.error
    assert "INSERT" not in letter.error


def test_error_text_is_sanitized(harness: Harness) -> None:
    harness.record(ValueError("a\0b\udc80 Größe \N{PILE OF POO}" + "\N{PILE OF POO}" * 5000))
    (letter,) = harness.letters
    assert letter.error.startswith("a\\0b\\udc80 Größe \N{PILE OF POO}")
    assert len(letter.error) == 2000


HEADERS = {"bytes": b"\xff1", "time": datetime(2026, 1, 1, tzinfo=UTC), "none": None, 7: [b"a", Decimal("1.5")]}


def test_headers_of_any_type_are_stored_as_json(harness: Harness) -> None:
    harness.call(harness.package.record_failure, "credit", harness.key, b"", HEADERS, ValueError())
    (letter,) = harness.letters
    assert json.loads(letter.headers) == {
        "bytes": "\\xff1",
        "time": "2026-01-01 00:00:00+00:00",
        "none": None,
        "7": ["a", "1.5"],
    }


BODIES = {
    "5 MB": bytes(range(256)) * 20_000,
    "not UTF-8": b"\xff\xfe\x00\x00",
    "empty": b"",
    "SQL": b"'); DROP TABLE inbox; -- \\' %s ? :name",
}


@pytest.mark.parametrize("body", BODIES)
def test_body_is_stored_unchanged(harness: Harness, body: str) -> None:
    harness.body = BODIES[body]
    harness.note()
    harness.record(ValueError(body))
    (letter,) = harness.letters
    assert letter.body == harness.body
