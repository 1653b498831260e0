"""For every message state, `why` reports whether the message was applied and what happens next."""

import importlib
import re
import shlex
from argparse import ArgumentParser
from collections.abc import Callable
from typing import Any
from uuid import UUID

import pytest
from sqlalchemy import create_engine
from sqlalchemy.orm import sessionmaker

from tests.runtime.external_effects.harness import ExternalInbox
from tests.runtime.external_effects.open_claims import LONG_AGO, failing
from tests.runtime.operations.markers import OLD, mark
from tests.support.command_line import Call
from tests.support.generated import generated
from tests.support.printed import printed_command


def explanation(call: Call, inbox: ExternalInbox, message: str, consumer: str) -> str:
    """Return the explanation for one consumer."""
    result = call(inbox.package, inbox.engine.url, "why", message)
    assert not result.err
    (line,) = (line for line in result.out.splitlines() if line.startswith(f"{consumer}: "))
    return line


def test_each_state_is_explained(inbox: ExternalInbox, call: Call) -> None:
    assert "not applied: it was never delivered, " in explanation(call, inbox, "a", "slow")
    inbox.outcome_of("slow", "a")
    assert re.search(
        r"applied at \d{4}-.* UTC\. Redeliveries are ignored until .* UTC\.", explanation(call, inbox, "a", "slow")
    )

    inbox.outcome_of("slow", "b", failing(inbox, KeyboardInterrupt()))
    assert re.search(
        r"attempt 1 is running, until ..:..:.. UTC at most\. If it does not finish, its next delivery retries it",
        explanation(call, inbox, "b", "slow"),
    )
    inbox.age("b")
    assert "attempt 1 has an unknown result" in explanation(call, inbox, "b", "slow")
    assert "its next delivery retries it, with the same" in explanation(call, inbox, "b", "slow")
    inbox.age("b", received_at=LONG_AGO)  # its idempotency key has expired
    assert "parks it for manual review" in explanation(call, inbox, "b", "slow")

    inbox.outcome_of("retry", "c", failing(inbox, inbox.package.NotApplied()))
    assert "not applied. Its next delivery retries it" in explanation(call, inbox, "c", "retry")
    for consumer, state in (("park", "parked"), ("fail", "failed")):
        inbox.outcome_of(consumer, state, failing(inbox, TimeoutError()))
        assert f"{consumer}: {state}, result unknown" in explanation(call, inbox, state, consumer)


def test_manual_park_and_release(inbox_on: Callable[[], ExternalInbox], call: Call) -> None:
    inbox = inbox_on()

    def manual_steps(command: str, *options: str) -> tuple[int, str]:
        result = call(
            inbox.package, inbox.engine.url, command, "a", "--consumer", "park", "--reason", "as Ana says", *options
        )
        assert not result.err
        return result.code, result.out

    assert manual_steps("park")[0] == manual_steps("release")[0] == 1  # there is no such message yet
    inbox.outcome_of("park", "a", failing(inbox, KeyboardInterrupt()))
    assert manual_steps("park")[0] == 1  # a worker may be processing it
    assert inbox.state("a") == "in progress"
    inbox.age("a")
    assert manual_steps("park") == (
        0,
        "park: parked, result unknown. If the effect happened, run `release KEY --consumer park --reason TEXT --done`. "
        "Otherwise run it without --done. Operator's note: as Ana says\n",
    )
    assert inbox.outcome_of("park", "a") == "PARKED"

    assert manual_steps("release")[0] == 0
    assert "note: as Ana says" in explanation(call, inbox, "a", "park")
    assert inbox.outcome_of("park", "a") == "PROCESSED"
    assert manual_steps("park")[0] == manual_steps("release")[0] == 1
    assert inbox.state("a") == "done"


def test_a_message_released_as_done_is_a_duplicate(inbox: ExternalInbox, call: Call) -> None:
    inbox.outcome_of("fail", "a", failing(inbox, TimeoutError()))
    manual_steps = shlex.split(printed_command(explanation(call, inbox, "a", "fail"), "release").replace("KEY", "a"))
    assert "applied at" in call(inbox.package, inbox.engine.url, *manual_steps).out
    assert inbox.outcome_of("fail", "a") == "DUPLICATE"


def test_exit_code_is_0_only_if_all_consumers_applied_the_message(
    inbox_on: Callable[[], ExternalInbox], call: Call
) -> None:
    inbox = inbox_on()
    assert call(inbox.package, inbox.engine.url, "why", "a").code == 1
    for consumer in ("retry", "park", "fail", "slow"):
        inbox.outcome_of(consumer, "a")
    (other,) = mark(inbox, OLD, consumer="of another release")
    assert call(inbox.package, inbox.engine.url, "why", "a").code == 1
    inbox.package.runtime.consume(sessionmaker(inbox.engine), "credit", inbox.key("a"), None, lambda *_: None)
    answer = call(inbox.package, inbox.engine.url, "why", "a", "--json")
    assert (answer.code, {row["state"] for row in answer.data}) == (0, {"done"})
    result = call(inbox.package, inbox.engine.url, "why", other).out
    assert "of another release: applied at" in result and "The marker has expired" in result


# For each key type: the argument, its Python value, an invalid argument, and the error for it.
KEYS: dict[str, tuple[str, Any, str, str]] = {
    "uuid": (str(UUID(int=1)), UUID(int=1), "x", "invalid UUID value: 'x'"),
    "bigint": ("-5", -5, "x", "invalid int value: 'x'"),
    "bytes(20)": ("00ff", b"\0\xff", "xy", "'xy' is not valid hexadecimal"),
    "ascii(20)": ("a b", "a b", "\N{EURO SIGN}", "only ASCII"),
    "digest": ("any text", "any text", "", "empty"),
}


@pytest.mark.parametrize("kind", KEYS)
def test_each_key_type_is_parsed(kind: str, call: Call) -> None:
    package = generated(
        f"inbox: orders\ndialects: [sqlite]\nkey: {{a: {kind}, b: string(20)}}\nconsumers: [credit]\nretention: 30d\n"
    )
    written, value, mistake, complaint = KEYS[kind]
    keys = importlib.import_module(f"{package.__name__}.operations.state").KEY
    parser = ArgumentParser()
    keys.add_to(parser)
    assert keys.parse(parser.parse_args([written, "b"])) == package.MessageKey(a=value, b="b").columns()
    result = call(package, None, "why", mistake, "b")
    assert (result.code, complaint in result.err) == (2, True), result


@pytest.mark.parametrize("kind", KEYS)
def test_a_listed_key_finds_its_marker_and_dead_letter(kind, call, tmp_path):
    package = generated(
        f"inbox: orders\ndialects: [sqlite]\nkey: {{a: {kind}, b: string(20)}}\nconsumers: [credit]\n"
        "dead_letters: {max_failures: 1}\n"
    )
    engine = create_engine(f"sqlite:///{tmp_path}/inbox.db")
    package.Marker.metadata.create_all(engine)
    key = package.MessageKey(a=KEYS[kind][1], b="b")
    package.record_failure(sessionmaker(engine), "credit", key, b"{}", {}, LookupError())
    (message,) = call(package, engine.url, "unfinished", "--json").data["messages"]
    package.runtime.consume(sessionmaker(engine), "credit", key, None, lambda *_: None)
    engine.dispose()
    flags = ["--hashed"] if kind == "digest" else []
    (summary,) = call(package, engine.url, "why", *message["key"].values(), *flags, "--json").data
    assert [letter["status"] for letter in summary["letters"]] == ["applied"]


def test_kafka_coordinates_are_parsed(call: Call) -> None:
    spec = "inbox: orders\ndialects: [sqlite]\nconsumers: [credit]\nretention: 30d\n"
    package = generated(f"{spec}key: kafka\n")
    keys = importlib.import_module(f"{package.__name__}.operations.state").KEY
    parser = ArgumentParser()
    keys.add_to(parser)
    found = keys.parse(parser.parse_args(["orders", "0", "7"]))
    assert found == package.MessageKey(topic="orders", partition=0, offset=7).columns()
    assert keys.parse(parser.parse_args(["--epoch", "2", "orders", "0", "7"]))["epoch"] == "2"

    package = generated(f"{spec}key: {{message_id: string(300)}}\nfallback: kafka\nbroker: {{kind: kafka}}\n")
    keys = importlib.import_module(f"{package.__name__}.operations.state").KEY
    parser = ArgumentParser()
    keys.add_to(parser)
    assert keys.parse(parser.parse_args(["kafka:1/orders/0/7"])) == {"message_id": "kafka:1/orders/0/7"}
