"""Any exception from the handler is propagated, and the delivery is rolled back."""

import gc
from collections.abc import Callable, Iterator
from contextlib import suppress

import pytest
from sqlalchemy import create_engine, event, text
from sqlalchemy.exc import DBAPIError
from sqlalchemy.orm import Session, sessionmaker

from tests.runtime.guards import handlers
from tests.runtime.guards.conftest import DriverCase
from tests.runtime.guards.delivery import DUPLICATE, PROCESSED, Counter, DeliveryResult, Handler, apply, rolled_back


class ApplicationError(Exception):
    """An exception defined by the application."""


def _raise_first(session: Session, message: str) -> None:
    raise ApplicationError(message)


def _raise_last(session: Session, message: str) -> None:
    apply(session, message)
    raise ApplicationError(message)


def _raise_in_a_savepoint(session: Session, message: str) -> None:
    apply(session, message)
    with session.begin_nested():
        apply(session, message)
        raise ApplicationError(message)


def _raise_after_an_error(session: Session, message: str) -> None:
    apply(session, message)
    with suppress(DBAPIError):
        handlers.violate(session)
    raise ApplicationError(message)


@pytest.mark.parametrize("handle", [_raise_first, _raise_last, _raise_in_a_savepoint, _raise_after_an_error])
def test_handler_error_is_propagated(counter: Counter, handle: Handler) -> None:
    result = counter.deliver(handle)
    assert result == rolled_back("ApplicationError")
    assert str(result.error) == counter.message
    counter.assert_intact()


@pytest.mark.parametrize("interrupt", [KeyboardInterrupt, SystemExit, GeneratorExit])
def test_interrupt_is_propagated(counter: Counter, interrupt: type[BaseException]) -> None:
    def handle(session: Session, message: str) -> None:
        apply(session, message)
        raise interrupt

    with pytest.raises(interrupt):
        counter.deliver(handle)
    counter.assert_intact()


def _violate_by_statement(session: Session, message: str) -> None:
    apply(session, message)
    handlers.violate(session)


def _violate_by_flush(session: Session, message: str) -> None:
    apply(session, message)
    session.add_all([handlers.Order(number=handlers.TAKEN), handlers.Order(number=handlers.TAKEN)])


@pytest.mark.parametrize("handle", [_violate_by_statement, _violate_by_flush])
def test_business_key_violation_is_propagated(counter: Counter, handle: Handler) -> None:
    result = counter.deliver(handle)
    assert result == rolled_back("IntegrityError")
    assert result.error
    assert counter.package.classify(result.error).name == "CONFLICT"
    counter.assert_intact()


@pytest.mark.parametrize("by_flush", [False, True], ids=["statement", "flush"])
def test_marker_inserted_by_the_handler_is_not_a_duplicate(counter: Counter, by_flush: bool) -> None:
    """`classify` would return DUPLICATE, but the runtime must not use it for a handler's error."""
    result = counter.deliver(handlers.write_marker(counter, by_flush=by_flush, swallow=False))
    assert result == rolled_back("IntegrityError")
    assert result.error
    assert counter.package.classify(result.error).name == "DUPLICATE"
    counter.assert_intact()


def test_swallowed_marker_violation_is_rejected(counter: Counter) -> None:
    assert counter.deliver(handlers.write_marker(counter)) == rolled_back()
    counter.assert_intact()


def test_handler_may_deliver_to_another_consumer(counter_on: Callable[[str], Counter]) -> None:
    """The inner delivery has its own session, so the two commit independently."""
    for on in ("postgresql", "mariadb", "mysql"):
        counter = counter_on(on)
        ends: list[DeliveryResult] = []

        def handle(
            session: Session, message: str, counter: Counter = counter, ends: list[DeliveryResult] = ends
        ) -> None:
            ends.append(counter.deliver(consumer="email"))
            apply(session, message)

        assert counter.deliver(handle) == DeliveryResult("PROCESSED", 2, 2)
        assert ends == [PROCESSED]
        assert counter.deliver(handle) == DeliveryResult("DUPLICATE", 2, 2)


def test_pending_objects_are_flushed_with_the_marker(counter: Counter) -> None:
    def handle(session: Session, message: str) -> None:
        apply(session, message)
        session.add(handlers.Order(number=message))

    assert counter.deliver(handle) == PROCESSED
    assert counter.deliver(handle) == DUPLICATE


def _returns_something(session: Session, message: str) -> object:
    apply(session, message)
    return "done"


def _is_a_generator(session: Session, message: str) -> Iterator[None]:
    apply(session, message)
    yield


async def _is_a_coroutine(session: Session, message: str) -> None:
    apply(session, message)


@pytest.mark.filterwarnings("ignore:coroutine")
@pytest.mark.parametrize("handle", [_returns_something, _is_a_generator, _is_a_coroutine])
def test_handler_that_may_not_have_run_is_rejected(counter: Counter, handle: Handler) -> None:
    """A generator or a coroutine has done nothing yet."""
    assert counter.deliver(handle) == rolled_back("TypeError")
    counter.assert_intact()
    gc.collect()  # The coroutine warns when it is collected, and the filter ends with this test.


def test_application_listener_is_guarded_too(counter: Counter) -> None:
    """The listener runs during the commit, and swallows a database error."""
    sessions = sessionmaker(counter.engine)

    @event.listens_for(sessions, "before_commit")
    def swallow(session: Session) -> None:
        with suppress(DBAPIError):
            handlers.violate(session)

    assert counter.deliver(sessions=sessions) == rolled_back()
    counter.assert_intact()


def test_handler_stub_raises(counter: Counter) -> None:
    """Otherwise an unimplemented handler would acknowledge messages."""
    with pytest.raises(NotImplementedError):
        counter.package.consume_credit(sessionmaker(counter.engine), counter.key, {})
    counter.assert_intact()


def test_unencodable_value_does_not_discard_the_connection(driver_case: DriverCase) -> None:
    """JSON input can contain a lone surrogate, which no driver can encode."""
    counter, drivername = driver_case
    engine = create_engine(counter.engine.url.set(drivername=drivername))
    discarded: list[object] = []
    event.listen(engine, "invalidate", lambda *given: discarded.append(given))

    def handle(session: Session, message: str) -> None:
        apply(session, message)
        with suppress(ValueError, DBAPIError), session.begin_nested():
            session.execute(text("SELECT :text"), {"text": "\ud800"})

    assert counter.deliver(handle, sessions=sessionmaker(engine)) == PROCESSED
    assert not discarded
    engine.dispose()
