"""Outcomes when external work fails, outlasts its lease, or is claimed by another worker."""

import asyncio
import time
from collections.abc import Callable
from datetime import timedelta
from typing import Any

import pytest
from sqlalchemy import event, select
from sqlalchemy.exc import OperationalError
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import sessionmaker

from tests.runtime.external_effects.harness import ASYNC_SPEC, ExternalInbox
from tests.runtime.external_effects.open_claims import LONG_AGO, failing
from tests.runtime.guards.cursor_listeners import NO_ROWS, ONE_ROW, listening, reusing_the_cursor
from tests.support.features import claim_and_work
from tests.support.generated import generated


@pytest.mark.parametrize(
    ("consumer", "state", "redelivery"),
    [("retry", "in progress", "PROCESSED"), ("park", "parked", "PARKED"), ("fail", "failed", "PARKED")],
)
def test_an_error_applies_on_unknown(
    inbox_on: Callable[[], ExternalInbox], consumer: str, state: str, redelivery: str
) -> None:
    inbox = inbox_on()
    assert inbox.outcome_of(consumer, "a", failing(inbox, TimeoutError())) == "TimeoutError"
    assert inbox.state("a") == state
    assert inbox.outcome_of(consumer, "a") == redelivery


@pytest.mark.parametrize("consumer", ["retry", "park", "fail"])
def test_not_applied_is_retried(inbox: ExternalInbox, consumer: str) -> None:
    attempts: list[int] = []

    def refuse(message: str, claim: Any) -> None:
        attempts.append(claim.attempt)
        raise inbox.package.NotApplied from ConnectionRefusedError()

    assert [inbox.outcome_of(consumer, "a", refuse) for _ in range(2)] == ["NotApplied", "NotApplied"]
    assert inbox.sweep() == (0, 0, 0)
    assert (inbox.outcome_of(consumer, "a"), inbox.outcome_of(consumer, "a")) == ("PROCESSED", "DUPLICATE")
    assert attempts == [1, 2]


def test_result_of_an_earlier_attempt_stays_unknown(inbox_on: Callable[[], ExternalInbox]) -> None:
    """A second attempt that did nothing proves nothing about the first."""
    inbox = inbox_on()
    inbox.outcome_of("slow", "a", failing(inbox, TimeoutError()))
    inbox.outcome_of("slow", "a", failing(inbox, inbox.package.NotApplied()))
    inbox.age("a", received_at=LONG_AGO)
    assert inbox.outcome_of("slow", "a") == "PARKED"


@pytest.mark.parametrize("crash", [KeyboardInterrupt, SystemExit, asyncio.CancelledError, GeneratorExit])
def test_interrupted_claim_stays_in_progress_for_its_lease(
    inbox_on: Callable[[], ExternalInbox], crash: type[BaseException]
) -> None:
    inbox = inbox_on()
    assert inbox.outcome_of("slow", "a", failing(inbox, crash())) == crash.__name__
    handled = inbox.deliver("slow", "a")
    assert handled.outcome.name == "IN_PROGRESS"
    assert timedelta(seconds=50) < handled.retry_after <= timedelta(seconds=60)


def test_no_retry_after_the_idempotency_window(inbox: ExternalInbox) -> None:
    inbox.outcome_of("slow", "a", failing(inbox, KeyboardInterrupt()))
    inbox.age("a", leased_until=LONG_AGO, received_at=LONG_AGO)
    assert (inbox.outcome_of("slow", "a"), inbox.state("a"), len(inbox.ledger.keys("a"))) == ("PARKED", "parked", 1)


def test_replaced_worker_loses_its_lease(inbox: ExternalInbox) -> None:
    """Only the new holder can complete or extend the claim."""

    def overtake(message: str, claim: Any) -> None:
        inbox.work(message, claim)
        inbox.age(message)
        if claim.attempt == 1:
            assert inbox.outcome_of("retry", message, overtake) == "PROCESSED"
            with pytest.raises(inbox.package.LeaseLost):
                claim.extend()

    handled = inbox.deliver("retry", "a", overtake)
    assert (handled.outcome.name, handled.retry_after) == ("LEASE_LOST", None)
    assert len(inbox.ledger.keys("a")) == 2


def test_a_replaced_worker_cannot_complete_an_open_claim(inbox_on: Callable[[], ExternalInbox]) -> None:
    inbox = inbox_on()

    def overtake(message: str, claim: Any) -> None:
        inbox.age(message)
        inbox.outcome_of("slow", message, failing(inbox, KeyboardInterrupt()))

    handled = inbox.deliver("slow", "a", overtake)
    assert handled.outcome.name == "LEASE_LOST"
    assert handled.retry_after > timedelta(seconds=50)


def test_the_deadline_uses_the_monotonic_clock(
    inbox_on: Callable[[], ExternalInbox], monkeypatch: pytest.MonkeyPatch
) -> None:
    """The deadline precedes the end of the lease, regardless of the claim's duration and the wall clock."""
    inbox = inbox_on()
    wait = event.listens_for(inbox.engine, "begin")(lambda connection: time.sleep(0.2))

    def look(message: str, claim: Any) -> None:
        now = time.time()
        monkeypatch.setattr(time, "time", lambda: now + 3600)
        assert timedelta(seconds=55) < claim.remaining() <= timedelta(seconds=59.8)
        time.sleep(0.2)
        before = claim.remaining()
        claim.extend()
        assert claim.remaining() > before

    try:
        assert inbox.outcome_of("slow", "a", look) == "PROCESSED"
    finally:
        event.remove(inbox.engine, "begin", wait)


def test_lease_starts_at_the_claim_and_not_at_transaction_start(
    inbox_on: Callable[[str], ExternalInbox],
) -> None:
    inbox = inbox_on("postgresql")

    @event.listens_for(inbox.engine, "begin")
    def wait(connection: Any) -> None:
        connection.exec_driver_sql("SELECT pg_sleep(0.1)")

    try:
        inbox.outcome_of("slow", "a", failing(inbox, KeyboardInterrupt()))
    finally:
        event.remove(inbox.engine, "begin", wait)
    marker = inbox.package.Marker
    with inbox.engine.connect() as connection:
        claimed, leased_until = connection.execute(select(marker.received_at, marker.leased_until)).one()
    assert leased_until - claimed >= timedelta(seconds=60)


def test_idempotency_key_is_stable_and_unique(inbox: ExternalInbox) -> None:
    """It is the same for all attempts, and differs by consumer and by message."""
    inbox.outcome_of("retry", "a", failing(inbox, ValueError()))
    inbox.outcome_of("retry", "a")
    (key,) = set(inbox.ledger.keys("a"))
    assert key == "ed427ceae11579109d6aff5271d1b09e"
    inbox.outcome_of("park", "a")
    inbox.outcome_of("retry", "b")
    assert len({key, *inbox.ledger.keys("a"), *inbox.ledger.keys("b")}) == 3


def test_connection_lost_during_the_handler_is_replaced(inbox: ExternalInbox) -> None:
    """The worker completes the claim on a new connection."""
    cut = []

    def cut_once(connection: Any, cursor: Any, sql: str, *_: object) -> None:
        if "'done'" in sql and not cut:
            cut.append(sql)
            raise OperationalError(sql, {}, ConnectionError("gone"))

    event.listen(inbox.engine, "before_cursor_execute", cut_once)
    try:
        assert inbox.outcome_of("slow", "a") == "PROCESSED"
    finally:
        event.remove(inbox.engine, "before_cursor_execute", cut_once)
    assert cut and inbox.state("a") == "done"


def test_caller_transaction_is_rejected(inbox_on: Callable[[], ExternalInbox]) -> None:
    """A rollback after the external call would remove the claim."""
    inbox = inbox_on()
    with inbox.engine.connect() as connection, connection.begin():
        sessions = sessionmaker(connection)
        with pytest.raises(inbox.package.AtomicityError):
            claim_and_work(inbox.package, sessions, "park", inbox.key("a"), "a", inbox.work)
    assert not inbox.ledger.keys("a")


def test_transactional_consumer_respects_the_claim_state(inbox: ExternalInbox) -> None:
    """A row that is in progress or parked is not a duplicate, whichever kind of consumer wrote it."""

    def consume() -> Any:
        sessions = sessionmaker(inbox.engine)
        return inbox.package.runtime.consume(sessions, "slow", inbox.key("a"), None, lambda session, message: None)

    inbox.outcome_of("slow", "a", failing(inbox, KeyboardInterrupt()))
    assert (consume().outcome.name, consume().retry_after > timedelta(seconds=50)) == ("IN_PROGRESS", True)
    inbox.age("a")
    assert consume().outcome.name == "PARKED"


def test_a_marker_from_code_without_claims_is_done(inbox_on: Callable[..., ExternalInbox]) -> None:
    inbox = inbox_on()
    with inbox.engine.begin() as connection:
        connection.exec_driver_sql(
            "INSERT INTO inbox (message_id, consumer, received_at) VALUES ('a', 'retry', '2020-01-01 00:00:00')"
        )
    assert inbox.outcome_of("retry", "a") == "DUPLICATE"


def test_async_api(inbox_on: Callable[..., ExternalInbox]) -> None:
    inbox = inbox_on(package=generated(ASYNC_SPEC))
    package = inbox.package

    async def work(message: str, claim: Any) -> None:
        inbox.work(message, claim)
        await claim.extend()

    async def fail(message: str, claim: Any) -> None:
        raise ValueError

    async def never_end(message: str, claim: Any) -> None:
        await asyncio.sleep(60)

    async def deliver_each() -> list[str]:
        engine = create_async_engine(inbox.engine.url.set(drivername="sqlite+aiosqlite"))

        async def outcome_of(consumer: str, message: str, handler: Any) -> str:
            arguments = async_sessionmaker(engine), consumer, inbox.key(message), message, handler
            try:
                async with asyncio.timeout(0.5 if handler is never_end else 30):
                    return str((await claim_and_work(package, *arguments)).outcome.name)
            except Exception as error:
                return type(error).__name__

        outcomes = [await outcome_of("slow", "a", handler) for handler in (fail, never_end, work)]
        inbox.age("a")
        outcomes += [await outcome_of("slow", "a", handler) for handler in (work, work)]
        outcomes.append(await outcome_of("park", "b", fail))
        outcomes.append(str(await package.sweep(async_sessionmaker(engine))))
        await engine.dispose()
        return outcomes

    outcomes = asyncio.run(deliver_each())
    assert outcomes[:6] == ["ValueError", "TimeoutError", "IN_PROGRESS", "PROCESSED", "DUPLICATE", "ValueError"]
    assert outcomes[6] == "Swept(parked=0, failed=0, abandoned=0)"


@pytest.mark.parametrize("sql", [NO_ROWS, ONE_ROW], ids=["no rows", "one row"])
def test_listener_may_reuse_the_cursor(inbox: ExternalInbox, sql: str) -> None:
    with listening("after_cursor_execute", reusing_the_cursor(sql)):
        assert [inbox.outcome_of("retry", "a") for _ in range(2)] == ["PROCESSED", "DUPLICATE"]
