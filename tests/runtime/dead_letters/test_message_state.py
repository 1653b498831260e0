"""All commands derive the same state from a message's marker and dead letters."""

import json
import subprocess
import sys
from base64 import b64decode
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from importlib import import_module

import pytest
from sqlalchemy import delete, update
from sqlalchemy.exc import TimeoutError as PoolTimeout

from tests.runtime.dead_letters.harness import SPEC, Harness, fail
from tests.runtime.dead_letters.letter_states import kill, make_old, store_mismatch
from tests.support.databases import database
from tests.support.generated import environment, generated
from tests.support.printed import printed_command
from tests.support.warm_start import warm

BY_HAND = ("--consumer", "mail", "--reason", "checked")
sqlite_only = pytest.mark.parametrize("harness", ["sqlite sync"], indirect=True)
each_database = pytest.mark.parametrize("harness", ["sqlite sync", "postgresql async", "mariadb sync"], indirect=True)


@pytest.fixture
def command(harness, call):
    return lambda *arguments: call(harness.package, harness.async_url or harness.engine.url, *arguments)


def why(harness, command, consumer="credit"):
    (summary,) = command("why", harness.id, "--consumer", consumer, "--json").data
    return summary


def follow(command, text, start):
    """Run the command in `text` that begins with `start`."""
    return command(*printed_command(text, start).split())


def listed(harness, command):
    messages = command("unfinished", "--json", "--limit", "100000").data["messages"]
    return [(row["status"], row["alert"]) for row in messages if row["key"] == {"message_id": harness.id}]


def count_alerts(command):
    counts = command("dead-letters", "check", "--json").data
    return counts["dead"] + counts["failing"]


def execute(harness, statement):
    with harness.engine.begin() as connection:
        connection.execute(statement)


@each_database
def test_a_dead_message_stops_alerting_once_it_is_applied(harness, command):
    before = count_alerts(command)
    letter = kill(harness)
    assert listed(harness, command) == [("dead", True)]
    assert [(row["id"], row["status"]) for row in why(harness, command)["letters"]] == [(int(letter), "dead")]
    assert sum(row["letters"] for row in command("stats", "--json").data) == len(
        command("dead-letters", "list", "--json").data
    )

    assert harness.deliver() == "PROCESSED"
    result = command("why", harness.id, "--consumer", "credit")
    assert (result.code, "dead-lettered" in result.out) == (0, False)
    assert listed(harness, command) == []
    assert command("dead-letters", "check", "--max", str(before)).code == 0
    assert follow(command, result.out, "dead-letters drop").code == 0
    assert harness.letters == []


@each_database
def test_a_mismatch_needs_its_flag_even_without_a_marker(harness, command):
    letter = store_mismatch(harness)
    assert command("why", harness.id, "--consumer", "credit").code == 1
    summary = why(harness, command)
    assert (summary["state"], summary["status"]) == ("done", "mismatch")
    execute(harness, delete(harness.package.Marker).filter_by(message_id=harness.id))
    result = command("dead-letters", "replay", letter, "--yes")
    assert (result.code, harness.effects, "--accept-payload" in result.out) == (1, 1, True)


@each_database
def test_a_parked_claim_without_a_dead_letter_alerts(harness, command):
    before = str(command("unfinished", "--json").data["alerts"])
    with pytest.raises(LookupError):
        harness.consume("mail", fail)
    assert listed(harness, command) == [("parked", True)]
    unfinished = command(printed_command(command("stats").out, "unfinished"), "--limit", "100000").out
    assert harness.id in unfinished
    assert "mail: parked" in follow(command, unfinished.replace("why KEY", f"why {harness.id}"), "why").out
    assert command("unfinished", "--max", before, "--limit", "0").code == 1
    assert command("release", harness.id, *BY_HAND).code == 0
    assert listed(harness, command) == [("retrying", False)]
    assert command("unfinished", "--max", before).code == 0


@sqlite_only
def test_a_failure_that_is_not_redelivered_becomes_overdue(harness, command):
    assert harness.deliver(handler=fail) == "again"
    assert listed(harness, command) == [("retrying", False)]
    before = count_alerts(command)
    earlier = datetime.now(UTC) - timedelta(minutes=61)
    execute(
        harness, update(harness.package.models.DeadLetter).filter_by(id=harness.letters[0].id).values(first_at=earlier)
    )
    assert listed(harness, command) == [("overdue", True)]
    assert command("dead-letters", "check", "--max", str(before)).code == 1


@each_database
@pytest.mark.parametrize("is_setup_error", [False, True])
def test_an_uncounted_error_that_recurs_alerts_but_is_never_dead(harness, command, is_setup_error):
    def fail_uncounted(session, message):
        if is_setup_error:
            raise harness.package.AtomicityError("no usable session", misconfigured=True)
        raise PoolTimeout("no usable session")

    assert harness.deliver(handler=fail_uncounted, redelivered=True) == "again"
    assert listed(harness, command) == [("retrying", False)]
    assert "transient or setup error" in why(harness, command)["meaning"]
    make_old(harness)
    assert [harness.deliver(handler=fail_uncounted, redelivered=True) for _ in range(4)] == ["again"] * 4
    assert listed(harness, command) == [("overdue", True)]
    (letter,) = harness.letters
    assert (letter.attempts, letter.retries, letter.body) == (0, 0, harness.body)
    assert "no usable session" in letter.error

    # A setup error does not break atomicity, so the duplicate deletes the row.
    assert harness.deliver() == "PROCESSED"
    assert harness.deliver(redelivered=True) == "DUPLICATE"
    assert (harness.letters, harness.effects) == ([], 1)


@sqlite_only
def test_uncounted_retries_alert_at_max_failures(harness, command):
    for alerts in (False, False, True):
        assert not harness.record(harness.package.NotApplied(), "mail").dead
        assert listed(harness, command) == [("retrying", alerts)]


@sqlite_only
def test_release_names_replay_for_an_acknowledged_message(harness, command):
    letter = kill(harness, "mail")
    result = command("release", harness.id, *BY_HAND)
    assert f"`dead-letters replay {letter}`" in result.out
    assert "next delivery" not in result.out
    assert harness.id in follow(command, command("stats").out, "dead-letters list").out
    assert harness.id in follow(command, result.out, "dead-letters show").out
    harness.set_handler("mail", harness.apply)
    assert follow(command, result.out, "dead-letters replay").out == f"{letter}: handled\n"


@sqlite_only
@pytest.mark.parametrize("action", ["drop", "replay"])
def test_why_prints_both_ways_to_resolve_a_parked_message(harness, command, action):
    kill(harness, "mail")
    harness.set_handler("mail", harness.apply)
    assert follow(command, why(harness, command, "mail")["meaning"], f"dead-letters {action}").code == 0
    assert (why(harness, command, "mail")["status"], harness.letters) == ("applied", [])


@sqlite_only
@pytest.mark.parametrize("mistake", ["show", "drop", "replay", "show 999999999 --raw"])
def test_the_printed_command_finds_a_missing_id(harness, command, mistake):
    kill(harness)
    result = command("dead-letters", *mistake.split())
    assert harness.id in follow(command, result.err, "dead-letters list").out


@sqlite_only
def test_options_can_come_before_and_between_ids(harness, command):
    first, second = kill(harness), kill(replace(harness, id=f"{harness.id}-other"))
    assert len(command("dead-letters", "show", first, "--json", second).data) == 2
    for mistake in (f"dead-letters drop --dri-run {first}", f"--dry-run dead-letters drop {first}"):
        result = command(*mistake.split())
        assert (result.code, "unrecognized arguments: --dr" in result.err) == (2, True)
    harness.set_handler("credit", harness.apply)
    assert command("dead-letters", "replay", "--url", str(harness.engine.url), first).out == f"{first}: handled\n"


@each_database
@pytest.mark.parametrize("action", ["drop", "release"])
def test_an_unleased_claim_is_completed(harness, command, action):
    letter = kill(harness, "mail")
    expired = datetime.now(UTC) - timedelta(minutes=1)
    marker = update(harness.package.Marker).filter_by(message_id=harness.id)
    execute(harness, marker.values(state="in progress", leased_until=expired))
    arguments = ("dead-letters", "drop", letter) if action == "drop" else ("release", harness.id, *BY_HAND, "--done")
    assert command(*arguments).code == 0
    assert harness.deliver("mail") == "DUPLICATE"


@sqlite_only
def test_drop_leaves_a_claim_that_other_content_needs(harness, command):
    first = kill(harness, "mail")
    harness.body += b" "
    kill(harness, "mail")
    assert command("dead-letters", "drop", first).code == 0
    assert why(harness, command, "mail")["status"] == "parked"


@sqlite_only
def test_the_claim_of_a_removed_consumer_can_be_released(harness, command):
    kill(harness, "mail")
    harness.package = generated(SPEC.replace("mail:", "sms:"))
    assert command("release", harness.id, *BY_HAND, "--done").code == 0
    assert why(harness, command, "mail")["status"] == "applied"


@sqlite_only
def test_mistakes_are_reported(harness, command):
    result = command("park", harness.id, *BY_HAND)
    assert (result.code, result.out.startswith("Nothing was changed")) == (1, True)
    for arguments in (
        "why a --consumer typo",
        "unfinished --consumer typo",
        "release a --reason b --consumer typo",
        "unfinished --limit -1",
        "dead-letters show 1 2 --raw",
        "dead-letters show 1 --raw --redact iban",
        "dead-letters list --raw",
    ):
        result = command(*arguments.split())
        assert (result.code, result.err.count("\n")) == (2, 1), arguments


@sqlite_only
def test_raw_output_is_exact_and_other_output_is_escaped(harness, command):
    body = b"1.123456789012345678 \xff \\xff \x1b[31m\r\n"
    harness.call(harness.package.record_failure, "credit", harness.key, body, {"a": b"\xff"}, ValueError("\x1b[31m"))
    letter = str(harness.letters[0].id)
    (shown,) = command("dead-letters", "show", letter, "--raw", "--json").data
    assert (b64decode(shown["body"]), shown["headers"]) == (body, {"a": {"base64": "/w=="}})
    arguments = [
        "-m",
        harness.package.__name__,
        "dead-letters",
        "show",
        letter,
        "--raw",
        "--url",
        str(harness.engine.url),
    ]
    assert subprocess.check_output([sys.executable, *arguments], env=warm(environment())) == body
    for result in (command("dead-letters", "show", letter, "--body"), command("dead-letters", "list")):
        assert ("\x1b" in result.out, "\\x1b" in result.out) == (False, True)


@sqlite_only
def test_redaction_opens_envelopes_and_ignores_case(harness, command):
    harness.body = json.dumps({"Message": json.dumps([{"iban": "DE01", "town": "Ulm"}]), "Iban": "DE02"}).encode()
    result = command("dead-letters", "show", kill(harness), "--body", "--redact", "iban", "--redact", "bic")
    assert ("DE0" in result.out, "Ulm" in result.out) == (False, True)
    assert result.err.endswith("no field named bic\n")


def test_fixing_the_key_recovers_a_dead_letter_without_one(call, tmp_path):
    spec = SPEC.replace("kind: none", "kind: rabbitmq, client: pika, lock_duration: 5m")
    strict = generated(spec.replace("string(100)", "string(3)"))
    with database("sqlite", strict, tmp_path, "wal") as engine:
        harness = Harness(generated(spec), engine)
        deliveries = import_module(f"{strict.__name__}.deliveries")
        harness.call(deliveries.handle, "credit", strict.decoding.Delivery(harness.body, {"message_id": harness.id}))
        assert "it has no key" in call(strict, engine.url, "dead-letters", "replay", "--all").out
        harness.set_handler("credit", harness.apply)
        assert call(harness.package, engine.url, "dead-letters", "replay", "--all").out == "1: handled\n"
        assert (harness.deliver(), harness.effects) == ("DUPLICATE", 1)

        for _ in range(2):  # Two copies of other content share one accepted marker.
            changed = strict.decoding.Delivery(harness.body.replace(b"1", b"2"), {"message_id": harness.id})
            harness.call(deliveries.handle, "credit", changed)
        assert call(harness.package, engine.url, "dead-letters", "replay", "--all").code == 1
        assert call(harness.package, engine.url, "dead-letters", "replay", "--all", "--accept-payload").code == 0
        assert harness.effects == 2

        execute(harness, update(harness.package.Marker).values(fingerprint=None))
        harness.call(deliveries.handle, "credit", changed)
        assert "no comparable fingerprint" in call(harness.package, engine.url, "dead-letters", "replay", "--all").out
        assert call(harness.package, engine.url, "dead-letters", "check").code == 1


@each_database
@pytest.mark.parametrize("fingerprint", [None, "other fields:0"])
def test_a_marker_without_a_comparable_fingerprint_deletes_no_dead_letter(harness, command, fingerprint):
    assert harness.record(harness.package.decoding.Undecodable("the spec was too strict")).dead
    assert replace(harness, amount=2).deliver() == "PROCESSED"
    execute(harness, update(harness.package.Marker).filter_by(message_id=harness.id).values(fingerprint=fingerprint))
    assert listed(harness, command) == [("unverified", True)]
    assert "possibly with other content" in why(harness, command)["meaning"]
    letter = str(harness.letters[0].id)
    result = command("dead-letters", "replay", letter)
    assert (result.code, "no comparable fingerprint" in result.out) == (1, True)
    for copy in (harness, replace(harness, body=harness.body + b" ")):
        assert copy.deliver(redelivered=True) == "DUPLICATE"
    assert [str(kept.id) for kept in harness.letters] == [letter]
    assert command("dead-letters", "drop", letter).code == 0


@sqlite_only
@pytest.mark.parametrize(("amount", "status", "kept"), [(1, "applied", 0), (2, "mismatch", 1)])
def test_an_outdated_fingerprint_of_a_dead_letter_is_computed_again(harness, command, amount, status, kept):
    letter = kill(harness)
    execute(
        harness, update(harness.package.models.DeadLetter).filter_by(id=letter).values(fingerprint="other fields:0")
    )
    assert replace(harness, amount=amount).deliver() == "PROCESSED"
    assert why(harness, command)["status"] == status
    command("dead-letters", "replay", letter)
    assert (len(harness.letters), harness.effects) == (kept, 1)


@sqlite_only
def test_why_suggests_release_for_a_parked_claim_with_an_undecodable_letter(harness, command):
    with pytest.raises(LookupError):
        harness.consume("mail", fail)
    replace(harness, body=b"{").record(harness.package.decoding.Undecodable("not JSON"), "mail")
    meaning = why(harness, command, "mail")["meaning"]
    assert ("`release KEY" in meaning, "--not-done" in meaning) == (True, False)


@sqlite_only
def test_why_reports_that_a_released_message_was_dropped(harness, command):
    letter = kill(harness, "mail")
    command("release", harness.id, *BY_HAND)
    command("dead-letters", "drop", letter)
    report = why(harness, command, "mail")
    assert "dropped, and the effect did not happen" in report["meaning"]
    assert report["meaning"].startswith("not applied")
    assert report["status"] == "dropped"
    assert command("why", harness.id, "--consumer", "mail").code == 1
