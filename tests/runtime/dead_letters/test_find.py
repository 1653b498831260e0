"""The filters, `summary` and `list`."""

import os
import subprocess
import sys
from datetime import UTC, datetime

import pytest

from tests.runtime.dead_letters.harness import SPEC
from tests.runtime.dead_letters.letter_table import each_database, sqlite_only
from tests.support.generated import environment, generated
from tests.support.printed import printed_command

NOON = datetime(2020, 3, 1, 12, tzinfo=UTC)


@each_database
def test_filters(letter_table):
    old = letter_table.add(last_at=NOON)
    search = letter_table.add(consumer="search")
    similar = letter_table.add(error_class="shop.errors.ApiKeyError")
    crashed = letter_table.add(consumer="removed", error_class=None, reason="died")
    expected = {
        "--consumer credit": [old, similar],
        "--consumer search --consumer removed": [search, crashed],
        "--consumer mail": [],
        "--error KeyError": [old, search],
        "--error shop.errors.ApiKeyError --error died": [similar, crashed],
        "--error keyerror --error % --error '' --error failed": [],
        "--since 1h": [search, similar, crashed],
        "--until 1h": [old],
        "--until 2020-03-01T12:00": [],
        "--since 2020-03-01T14:00+02:00 --until '2020-03-01 12:01'": [old],
        "--consumer credit --error KeyError --since 1h": [],
    }
    assert {filters: letter_table.listed(filters) for filters in expected} == expected


@sqlite_only
def test_a_renamed_consumer_is_found_by_both_names(harness, letter_table):
    letter = letter_table.add()
    letter_table.add(consumer="search")
    harness.package = generated(SPEC.replace("  credit: {", "  booking: {stored_as: credit, "))
    assert letter_table.listed("--consumer booking") == letter_table.listed("--consumer credit") == [letter]


@each_database
def test_summary(letter_table):
    assert letter_table.run("summary") == (0, "No dead letters found.\n", "")
    letter_table.add(error_class=None, reason="died")
    letter_table.add(consumer="search", last_at=NOON)
    letter_table.add(consumer="search", last_at=NOON.replace(hour=13), reason="expired")
    letter_table.add(consumer="search", last_at=NOON, state="failing")
    letter_table.add(state="shared")
    _, largest, other = letter_table.run("summary").out.splitlines()
    assert " ".join(largest.split()) == "search KeyError 2 1 2020-03-01 12:00 2020-03-01 13:00"
    assert other.split()[:4] == ["credit", "died", "1", "0"]
    assert [row["error"] for row in letter_table.run("summary --since 1h --json").data] == ["died"]
    for action in ("summary", "list", "replay --all"):
        assert letter_table.run(f"{action} --error Mistyped").out == "No dead letters match the filters.\n"


@sqlite_only
def test_list_is_limited_only_on_a_terminal(letter_table, monkeypatch):
    def count_rows(line):
        return letter_table.run(line).out.count("  KeyError: 'amount'  ")

    letter_table.add_many(120)
    assert count_rows("list") == 120
    assert "hidden" not in letter_table.run("list").out
    monkeypatch.setattr(sys.stdout, "isatty", lambda: True)
    assert (count_rows("list"), count_rows("list --all"), len(letter_table.listed())) == (50, 120, 120)
    listing = letter_table.run("list").out
    assert "70 of 120 rows are hidden" in listing
    assert "120" in letter_table.run(printed_command(listing, "dead-letters").removeprefix("dead-letters ")).out


@sqlite_only
@pytest.mark.parametrize(("line", "code"), [("list", 0), ("check --json", 1), ("show {} --raw", 0)])
def test_a_closed_pipe_changes_neither_stderr_nor_the_exit_code(harness, letter_table, line, code):
    arguments = ["dead-letters", *line.format(letter_table.add()).split(), "--url", str(harness.engine.url)]
    reader, writer = os.pipe()
    os.close(reader)
    with os.fdopen(writer, "wb") as pipe:
        result = subprocess.run(
            [sys.executable, "-m", harness.package.__name__, *arguments],
            env=environment() | {"PYTHONUNBUFFERED": ""},  # or the flush at exit would have nothing to write
            stdout=pipe,
            stderr=subprocess.PIPE,
            check=False,
        )
    assert (result.returncode, result.stderr) == (code, b"")


@sqlite_only
@pytest.mark.parametrize(
    ("line", "error"),
    [
        ("list --consumer typo", "Choose from: credit, mail, search"),
        ("drop --consumer '' --yes", "is not in the spec"),
        ("list --since yesterday", "'yesterday' is not a valid time"),
        ("list --since 0001-01-01T00:00+02:00", "is not a valid time"),
        ("list --until 99999999d", "at most 36500d"),
        ("list --since 1h --until 2h", "--since must be earlier"),
        ("list --dry-run", "is an option of `replay` and `drop`"),
        ("check --error KeyError", "--error is an option of"),
        ("summary 1", "takes no ID"),
        ("drop 1 --until 0s", "either IDs or --until"),
        ("drop --all --yes", "or a filter"),
        ("replay --error KeyError", "Add --all"),
    ],
)
def test_usage_errors(letter_table, line, error):
    result = letter_table.run(line)
    assert (result.code, result.out) == (2, "")
    assert error in result.err
