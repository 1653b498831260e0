"""A consumer without markers runs its handler on every delivery, in one atomic transaction."""

from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any

import pytest
from sqlalchemy import text
from sqlalchemy.exc import DBAPIError
from sqlalchemy.orm import Session, sessionmaker

from tests.runtime.guards.async_delivery import AsyncDeliverer
from tests.runtime.guards.async_delivery import apply as apply_async
from tests.runtime.guards.delivery import Counter, DeliveryResult, Handler, apply, rolled_back
from tests.support.generated import SYNC, generated

SPEC = SYNC.replace("[credit, email]", "{credit: {}, search: {effect: natural}}")


def deliver(counter: Counter, handler: Handler) -> DeliveryResult:
    """Deliver the message to the generated consumer, with the given handler."""
    package = generated(SPEC)
    handlers: Any = __import__(f"{package.__name__}.handlers.search", fromlist=["handle"])
    handlers.handle = handler
    error = None
    key = package.MessageKey(message_id=counter.message)
    try:
        status = package.consume_search(sessionmaker(counter.engine), key, counter.message).outcome.name
    except Exception as raised:
        status, error = type(raised).__name__, raised
    return counter.result(status, error)


def test_each_delivery_is_handled(counter: Counter) -> None:
    assert deliver(counter, apply) == DeliveryResult("PROCESSED", 1, 0)
    assert deliver(counter, apply) == DeliveryResult("PROCESSED", 2, 0)


def _do_nothing(session: Session, message: str) -> None:
    pass


def test_a_handler_may_find_nothing_to_do(counter: Counter) -> None:
    assert deliver(counter, _do_nothing) == DeliveryResult("PROCESSED", 0, 0)


def _fail(session: Session, message: str) -> None:
    apply(session, message)
    raise LookupError


def _commit(session: Session, message: str) -> None:
    apply(session, message)
    session.commit()


def _swallow(session: Session, message: str) -> None:
    apply(session, message)
    with suppress(DBAPIError):
        session.execute(text("SELECT * FROM nowhere"))


def _swallow_raw(session: Session, message: str) -> None:
    cursor: Any = session.connection().connection.cursor()
    with suppress(Exception):
        cursor.execute("SELECT * FROM nowhere")


EXPECTED_RESULTS: Mapping[Handler, str] = {_fail: "LookupError", _commit: "AtomicityError", _swallow: "AtomicityError"}


@pytest.mark.parametrize("handler", EXPECTED_RESULTS)
def test_nothing_is_acknowledged_that_was_not_committed(counter: Counter, handler: Handler) -> None:
    assert deliver(counter, handler) == rolled_back(EXPECTED_RESULTS[handler])


def test_swallowed_driver_level_error_is_rejected(counter_on: Callable[[str], Counter]) -> None:
    """PostgreSQL silently turns the COMMIT into a rollback."""
    assert deliver(counter_on("postgresql"), _swallow_raw) == rolled_back()


def test_async_api(async_deliverer: AsyncDeliverer) -> None:
    package = generated(SPEC + "api: async\n")
    counter = Counter(package, async_deliverer.counter.engine)

    consume = package.runtime.consume

    async def deliver_async(sessions: Any, consumer: str, key: Any, message: str, handler: Any) -> Any:
        return await consume(sessions, "", key, message, handler)

    natural = AsyncDeliverer(counter, async_deliverer.url.drivername)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(package.runtime, "consume", deliver_async)
        assert natural.run(apply_async, apply_async) == [
            DeliveryResult("PROCESSED", 1, 0),
            DeliveryResult("PROCESSED", 2, 0),
        ]
