"""Batches on SQL Server: the server counts the claims, and one marker verifies the whole transaction."""

from collections import Counter
from typing import Any

import pytest

from tests.databases.sql_server.deliveries import NOCOUNT_SETTINGS, SPEC, Bench, Handler, apply, raw, sent
from tests.support.features import run_batch
from tests.support.generated import generated

BATCHES = SPEC.replace("[credit]", "{credit: {batch: each}}")


@pytest.fixture
def bench(new_bench, driver) -> Bench:
    return new_bench(driver, generated(BATCHES))


def deliver(bench: Bench, sessions: Any, messages: list[str], faulty: Handler = apply) -> list[str]:
    """Deliver a batch whose third message has the faulty handler, and return the outcomes."""

    def handle(session: Any, message: str) -> None:
        (faulty if message == messages[2] else apply)(session, message)

    deliveries = [(bench.package.MessageKey(message_id=message), message) for message in messages]
    ends = run_batch(bench.package, sessions, "credit", deliveries, handle)
    return [(getattr(end, "outcome", None) and end.outcome.name) or type(end.error).__name__ for end in ends]


def left(bench: Bench, messages: list[str]) -> Counter[tuple[int, int]]:
    """Count the messages by their numbers of credits and markers."""
    return Counter(bench.count(message) for message in messages)


@pytest.mark.parametrize("setting", NOCOUNT_SETTINGS)
def test_batch_of_new_and_processed_messages(bench: Bench, setting: str) -> None:
    sessions, messages = bench.sessions(setting), [bench.message() for _ in range(9)]
    assert deliver(bench, sessions, messages[:4]) == ["PROCESSED"] * 4
    assert deliver(bench, sessions, messages) == ["DUPLICATE"] * 4 + ["PROCESSED"] * 5
    assert left(bench, messages) == {(1, 1): 9}


@pytest.mark.parametrize("setting", NOCOUNT_SETTINGS)
def test_ignored_duplicates_are_not_claimed(bench: Bench, setting: str) -> None:
    bench.database.configure(ignore_dup_key=True)
    test_batch_of_new_and_processed_messages(bench, setting)


@pytest.mark.parametrize(
    "faulty", [sent("BEGIN TRANSACTION"), sent("EXEC swallows"), raw("ROLLBACK")], ids=["BEGIN", "doomed", "ROLLBACK"]
)
def test_message_that_breaks_atomicity_is_rejected(bench: Bench, faulty: Handler) -> None:
    sessions, messages = bench.sessions(), [bench.message() for _ in range(7)]
    ends = deliver(bench, sessions, messages, faulty)
    assert ends[2] not in ("PROCESSED", "DUPLICATE")
    assert ends[:2] + ends[3:] == ["PROCESSED"] * 6
    assert left(bench, messages) == {(1, 1): 6, (0, 0): 1}


def test_markers_that_a_hidden_commit_stored_are_deleted_if_the_batch_fails(bench: Bench) -> None:
    """The earlier messages are repeated, and the later ones are not mistaken for duplicates."""

    def commit_and_fail(session: Any, message: str) -> None:
        raw("COMMIT")(session, message)
        raise LookupError

    messages = [bench.message() for _ in range(5)]
    ends = deliver(bench, bench.sessions(), messages, commit_and_fail)
    assert ends == ["PROCESSED", "PROCESSED", "AtomicityError", "PROCESSED", "PROCESSED"]
    assert [bench.count(message) for message in messages] == [(2, 1), (2, 1), (2, 0), (1, 1), (1, 1)]


@pytest.mark.parametrize("faulty", [apply, raw("ROLLBACK")], ids=["sound", "ROLLBACK"])
def test_batch_whose_last_keys_are_processed_applies_nothing_twice(new_bench, faulty: Handler) -> None:
    bench = new_bench("pymssql", generated(BATCHES))
    bench.database.configure(ignore_dup_key=True)
    sessions, messages = bench.sessions(), sorted(bench.message() for _ in range(8))
    deliver(bench, sessions, messages[4:])
    deliver(bench, sessions, messages, faulty)
    assert max(bench.count(message)[0] for message in messages) == 1
