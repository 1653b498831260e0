"""The `dead-letters` command."""

import json
from collections import namedtuple
from collections.abc import Callable
from datetime import timedelta

import pytest
from sqlalchemy import update

from tests.runtime.dead_letters.harness import Harness
from tests.runtime.dead_letters.letter_states import kill
from tests.support.command_line import Call, CommandResult

Number = namedtuple("Number", "text")
# For the tests of arguments and formatting.
one_database = pytest.mark.parametrize("harness", ["sqlite sync"], indirect=True)


@pytest.fixture
def letters(harness: Harness, call: Call) -> Callable[..., CommandResult]:
    """Provide the `dead-letters` command for this message's database."""
    return lambda *arguments: call(harness.package, harness.async_url or harness.engine.url, "dead-letters", *arguments)


def test_body_is_shown_only_on_request(harness: Harness, letters: Callable[..., CommandResult]) -> None:
    harness.body = b'{"account": "a", "amount": 1, "person": {"name": "Ann", "town": "Ulm"}}'
    id_ = kill(harness)
    row = next(line for line in letters("list").out.splitlines() if harness.id in line)
    assert row.split()[:2] == [id_, "credit"]
    assert "no such account" in row
    for secret in ("Ann", "trace"):
        assert secret not in letters("show", id_).out + letters("show", id_, "--json").out
        assert secret in letters("show", id_, "--body").out
    (shown,) = letters("show", id_, "--body", "--redact", "name", "--json").data
    assert shown["body"]["person"] == {"name": "(redacted)", "town": "Ulm"}
    assert (shown["state"], shown["attempts"], shown["error_class"]) == ("dead", 3, "builtins.LookupError")


@pytest.mark.parametrize("options", [[], ["--json"], ["--json", "--redact", "name"]])
@one_database
def test_numbers_are_shown_with_their_digits(harness, letters, options):
    numbers = ["1.123456789012345678", "1.10", "1e400", "-0", "9" * 30]
    harness.body = (
        json.dumps(
            {
                "numbers": "NUMBERS",
                "name": "Ann",
                "empty": [{}, []],
                "inner": '{"name": 1, "rate": 0.10000000000000000001}',
            }
        )
        .replace('"NUMBERS"', f"[{', '.join(numbers)}]")
        .encode()
    )
    shown = letters("show", kill(harness), "--body", *options).out
    assert "0.10000000000000000001" in shown
    if options:
        (row,) = json.loads(shown, parse_float=Number, parse_int=Number)
        assert row["body"]["numbers"] == [Number(number) for number in numbers]
        assert (row["body"]["empty"], row["attempts"]) == ([{}, []], Number("3"))
    else:
        assert f"[{', '.join(numbers)}]" in shown


def test_why_reports_the_dead_letter(harness: Harness, call: Call) -> None:
    id_ = kill(harness)
    result = call(harness.package, harness.async_url or harness.engine.url, "why", harness.id)
    assert f"credit: dead-lettered after 3 attempts. See `dead-letters show {id_}`" in result.out


def test_replay_is_deduplicated_by_the_inbox(harness: Harness, letters: Callable[..., CommandResult]) -> None:
    id_ = kill(harness)
    result = letters("replay", id_)
    assert (result.code, result.out) == (1, f"{id_}: failed again: LookupError: no such account\n")
    harness.set_handler("credit", harness.apply)
    result = letters("replay", id_)
    assert (result.code, result.out) == (0, f"{id_}: handled\n")
    assert (harness.effects, harness.letters) == (1, [])
    assert letters("replay", id_).out.startswith(f"{id_}: not found")
    assert harness.deliver() == "DUPLICATE"


def test_replay_skips_a_processed_message(harness: Harness, letters: Callable[..., CommandResult]) -> None:
    id_ = kill(harness)
    assert harness.deliver() == "PROCESSED"  # the producer sent it again
    assert letters("replay", id_).out == f"{id_}: already handled\n"
    assert (harness.effects, harness.letters) == (1, [])


def test_a_mismatch_needs_accept_payload(harness: Harness, letters: Callable[..., CommandResult]) -> None:
    assert harness.deliver() == "PROCESSED"
    harness.amount, harness.body = 2, harness.body.replace(b"1", b"2")
    assert harness.deliver() == "dead"
    for _ in range(2):  # repeating the replay changes nothing, since it has its own marker
        (letter,) = harness.letters
        assert "--accept-payload" in letters("replay", str(letter.id)).out
        assert letters("replay", str(letter.id), "--accept-payload").code == 0
        assert (harness.effects, harness.letters) == (2, [])
        assert harness.deliver() == "dead"
    harness.amount, harness.body = 1, harness.body.replace(b"2", b"1")
    assert harness.deliver() == "DUPLICATE"


def test_replay_after_retention_needs_yes(harness: Harness, letters: Callable[..., CommandResult]) -> None:
    id_ = kill(harness)
    letter = harness.package.models.DeadLetter
    with harness.engine.begin() as connection:
        long_ago = harness.letters[0].last_at - timedelta(days=31)
        connection.execute(update(letter).where(letter.id == int(id_)).values(first_at=long_ago))
    harness.set_handler("credit", harness.apply)
    assert "--yes" in letters("replay", id_).out
    assert letters("replay", id_, "--yes").code == 0
    assert harness.effects == 1


def test_drop_marks_a_parked_message_as_done(harness: Harness, letters: Callable[..., CommandResult]) -> None:
    id_ = kill(harness, "mail")
    assert "--not-done" in letters("replay", id_).out
    dropped = letters("drop", id_).out
    assert dropped.startswith(f"1 dropped\n  {id_}: mail, ")
    assert ("1 claim closed" in dropped, harness.letters) == (True, [])
    assert letters("drop", id_).code == 1
    assert harness.deliver("mail") == "DUPLICATE"  # the operator resolved it


def test_not_done_retries_a_parked_message(harness: Harness, letters: Callable[..., CommandResult]) -> None:
    id_ = kill(harness, "mail")
    harness.set_handler("mail", harness.apply)
    assert letters("replay", id_, "--not-done").out == f"{id_}: handled\n"
    assert harness.letters == []
    assert harness.deliver("mail") == "DUPLICATE"


def test_replay_reports_an_undecodable_message(harness: Harness, letters: Callable[..., CommandResult]) -> None:
    harness.body = b'{"account": "a"}'
    id_ = kill(harness)
    assert "Undecodable: amount is missing" in letters("replay", id_).out
    harness.body, harness.id = f"no key {harness.id}".encode(), ""
    id_ = kill(harness, "search")
    assert "it has no key" in letters("replay", id_).out
    assert letters("drop", id_).code == 0


def test_check_fails_above_max(harness: Harness, letters: Callable[..., CommandResult], call: Call) -> None:
    before = letters("check", "--json").data
    count = before["dead"] + before["failing"]
    kill(harness)
    assert letters("check", "--max", str(count)).code == 1
    assert letters("check", "--max", str(count + 1)).code == 0
    stats = call(harness.package, harness.async_url or harness.engine.url, "stats").out
    assert f"\n{before['dead'] + 1} dead letter" in stats


@one_database
def test_usage_errors(harness: Harness, letters: Callable[..., CommandResult]) -> None:
    for arguments in ((), ("replay",), ("drop", "--all"), ("drop", "x"), ("bury", "1")):
        assert letters(*arguments).code == 2
    assert letters("show", "0").code == 1


@pytest.mark.parametrize("harness", ["sqlite sync"], indirect=True)
@pytest.mark.parametrize("arguments", [("show", str(2**63)), ("drop", "-1"), ("check", "--max", "-1")])
def test_a_number_out_of_range_is_a_usage_error(harness, letters, arguments):
    result = letters(*arguments)
    assert (result.code, f"got {arguments[-1]}" in result.err) == (2, True)
