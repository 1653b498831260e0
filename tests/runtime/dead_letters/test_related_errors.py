"""A dead letter keeps an exception's causes and the members of a group."""

import sqlalchemy as sa

from inboxgen.runtime.dead_letters.attempts.stored_errors import split_location, stored_error
from inboxgen.runtime.deliveries.related_errors import describe_with_related
from tests.runtime.dead_letters.letter_table import each_database


def caused(error, cause):
    error.__cause__ = cause
    return error


@each_database
def test_the_table_has_the_causes_and_members(harness):
    group = ExceptionGroup("tasks", [caused(KeyError("a"), OSError("nul \0")), TimeoutError("gateway")])
    harness.record(caused(harness.package.NotApplied(), group), "mail")
    (letter,) = harness.letters
    assert letter.error_class.endswith(".NotApplied")
    assert letter.error.splitlines() == [
        "caused by ExceptionGroup: tasks (2 sub-exceptions)",
        "member KeyError: 'a'",
        "caused by OSError: nul \\x00",
        "member TimeoutError: gateway",
    ]


def test_the_parameters_of_a_statement_are_left_out():
    cause = sa.exc.DataError("INSERT", {"card": "4242"}, ValueError("too long"))
    error = caused(RuntimeError("rejected"), caused(cause, cause.orig))
    assert stored_error(error).error == "rejected\ncaused by DataError: too long"
    assert describe_with_related(error) == "RuntimeError: rejected; caused by DataError: too long"


def test_a_long_text_leaves_room_for_a_cause_that_cannot_forge_a_location():
    stored = stored_error(caused(ValueError("x" * 5000), OSError("a\nRaised at b"))).error
    assert len(stored) == 2000
    assert stored.endswith("caused by OSError: a\\nRaised at b")
    assert split_location(stored)[1] is None


def test_a_cycle_and_a_large_group_are_cut():
    first = KeyError("a")
    caused(first, caused(OSError("b"), first))
    assert stored_error(first).error == "'a'\ncaused by OSError: b"
    group = ExceptionGroup("tasks", [OSError(f"{number:0500}") for number in range(1000)])
    assert len(stored_error(group).error) <= 2000
