"""`show` gives the line of the application's code at which a message failed."""

import json
from dataclasses import replace

import pytest
import sqlalchemy as sa

from tests.runtime.dead_letters.harness import FAIL_LOCATION, SPEC, Harness, fail
from tests.runtime.dead_letters.letter_table import each_database, sqlite_only
from tests.support.generated import generated
from tests.support.shop import orders


def shown(letter_table):
    (letter,) = letter_table.harness.letters
    (row,) = letter_table.run(f"show {letter.id} --json").data
    return row


def in_the_standard_library(session, message):
    json.loads("{")


def in_the_driver(session, message):
    session.execute(sa.insert(orders), [{"number": "twice"}] * 2)


def in_a_guard(session, message):
    session.commit()


def with_a_long_text(session, message):
    raise ValueError("x" * 5000)


@each_database
def test_the_innermost_line_is_shown_apart_from_the_text(harness, letter_table):
    harness.deliver(handler=lambda session, _: fail(session, "a local value"))
    row = shown(letter_table)
    assert (row["error"], row["location"]) == ("no such account", FAIL_LOCATION)
    assert f"\nlocation: {FAIL_LOCATION}\n" in letter_table.run(f"show {row['id']}").out
    assert [listed["error"] for listed in letter_table.run("list --json").data] == ["no such account"]


@pytest.mark.parametrize("harness", ["sqlite sync", "postgresql async"], indirect=True)
@pytest.mark.parametrize("handler", [in_the_standard_library, in_the_driver, in_a_guard, with_a_long_text])
def test_the_location_is_in_the_application(harness, letter_table, handler):
    harness.deliver(handler=handler)
    line = handler.__code__.co_firstlineno + 1
    assert shown(letter_table)["location"] == f"{__file__}:{line} in {handler.__name__}"
    assert len(harness.letters[0].error) <= 2000


@sqlite_only
def test_the_listeners_of_another_inbox_are_not_the_application(harness, letter_table):
    engine = sa.create_engine(harness.engine.url, poolclass=sa.NullPool)
    # An engine has the listeners of the first inbox that uses it.
    other = Harness(generated(f"{SPEC}api: sync\n"), engine)
    assert other.package is not harness.package
    assert other.deliver() == "PROCESSED"
    replace(harness, engine=engine).deliver(handler=in_the_driver)
    assert shown(letter_table)["location"].endswith(" in in_the_driver")


@sqlite_only
@pytest.mark.parametrize(("module", "is_known"), [("{}.handlers.credit", True), ("a_library", False)])
def test_installed_code_counts_only_if_it_is_the_applications(harness, letter_table, module, is_known):
    path = "/venv/site-packages/credit.py"
    names = {"__name__": module.format(harness.package.__name__)}
    harness.deliver(handler=type(fail)(fail.__code__.replace(co_filename=path, co_firstlineno=1), names))
    assert shown(letter_table)["location"] == (f"{path}:2 in fail" if is_known else None)


@sqlite_only
def test_the_text_of_an_error_cannot_forge_a_location(harness, letter_table):
    harness.record(ValueError("bad\nRaised at other.py:1 in handle"))
    row = shown(letter_table)
    assert (row["error"], row["location"]) == ("bad Raised at other.py:1 in handle", None)
    assert "location" not in letter_table.run(f"show {row['id']}").out
