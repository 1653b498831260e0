"""What `dead-letters show` does with content that is malformed, missing or unsafe to print."""

import json
from datetime import date

import pytest

from inboxgen.runtime.dead_letters.commands.views import Redactor
from inboxgen.runtime.dead_letters.headers import read_headers, write_headers
from tests.runtime.dead_letters.letter_states import kill


@pytest.mark.parametrize("body", [b'{"iban": "DE01"', b"iban=DE01", b"\xffDE01", b"[" * 100_000 + b'"DE01"'], ids=len)
def test_a_body_that_cannot_be_parsed_is_redacted_entirely(body):
    assert Redactor(["iban"]).decode(body) == "(redacted entirely, because it is not valid JSON)"


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ('{"IBAN": "DE01", "town', "(redacted)"),
        ('{"pr\\u00e9nom": "Ann"}\n{"pr\\u00e9nom": "Bob"}', "(redacted)"),
        ("[urgent] call back", "[urgent] call back"),
    ],
)
def test_malformed_json_in_a_string_is_hidden_if_it_may_have_the_field(text, shown):
    assert Redactor(["iban", "prénom"]).decode(json.dumps({"Message": text}).encode()) == {"Message": shown}


def test_a_header_of_an_unknown_type_is_stored_as_text():
    assert read_headers(write_headers({"due": date(2020, 1, 2)}), b"") == {"due": "2020-01-02"}


def test_raw_output_is_all_or_nothing(harness_on, call):
    harness = harness_on("sqlite")
    result = call(
        harness.package, harness.engine.url, "dead-letters", "show", kill(harness), "99999", "--raw", "--json"
    )
    assert result.code == 1
    assert "dead letter 99999 not found" in result.err
    assert "body" not in result.out


def test_raw_output_is_not_written_to_a_terminal(harness_on, call, monkeypatch):
    harness = harness_on("sqlite")
    show = (harness.package, harness.engine.url, "dead-letters", "show", kill(harness), "--raw")
    monkeypatch.setattr("sys.stdout.isatty", lambda: True)
    result = call(*show)
    assert (result.code, result.out) == (2, "")
    assert "Redirect it" in result.err
    assert call(*show, "--json").code == 0


def test_a_body_that_was_too_large_is_neither_exported_nor_replayed(harness_on, call, monkeypatch):
    harness = harness_on("sqlite")
    monkeypatch.setattr(f"{harness.package.__name__}._core.dead_letters.writing._MAX_STATEMENT_SIZE", 1)
    failure = harness.record(harness.package.PermanentFailure())
    assert failure.exhausted
    harness.id, harness.body = "", b""  # Such a row has neither.
    (letter,) = [str(row.id) for row in harness.letters if row.identity == failure.letter]
    command = (harness.package, harness.engine.url, "dead-letters")
    for arguments in (["show", letter, "--raw"], ["replay", letter]):
        result = call(*command, *arguments)
        assert result.code != 0
        assert "too large to store" in result.out + result.err
    assert call(*command, "drop", letter).code == 0
