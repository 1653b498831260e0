"""A handler continues to write after its driver has left the marker's transaction."""

from collections.abc import Callable
from contextlib import suppress
from typing import Any

import pytest
from sqlalchemy import exc, text
from sqlalchemy.ext.asyncio import AsyncSession
from sqlalchemy.orm import Session

from tests.runtime.guards.async_delivery import AsyncDeliverer
from tests.runtime.guards.async_delivery import apply as apply_async
from tests.runtime.guards.conftest import DriverCase
from tests.runtime.guards.delivery import PROCESSED, Counter, Handler, apply, rolled_back
from tests.runtime.guards.raw_driver import ROLLBACKS, roll_back_by_conflict
from tests.runtime.guards.session_factories import sessions
from tests.support.generated import ASYNC, generated


def write_in_savepoint(session: Session, message: str) -> None:
    with session.begin_nested():
        apply(session, message)


def write_and_retry(session: Session, message: str) -> None:
    with suppress(Exception):
        apply(session, message)
    apply(session, message)


def write_nothing(session: Session, message: str) -> None:
    """Return, as if the effect had survived."""


WRITES = (apply, write_in_savepoint, write_and_retry, write_nothing)


def after(roll_back: Callable[[Session], None], write: Handler) -> Handler:
    def handle(session: Session, message: str) -> None:
        apply(session, message)
        roll_back(session)
        write(session, message)

    return handle


def as_async(handler: Handler) -> Any:
    async def handle(session: AsyncSession, message: str) -> None:
        await session.run_sync(handler, message)

    return handle


@pytest.mark.parametrize("way", ROLLBACKS)
def test_nothing_is_committed_after_a_raw_rollback(driver_case: DriverCase, way: str) -> None:
    counter = driver_case[0]
    factory = sessions(driver_case)
    for write in WRITES:
        assert counter.deliver(after(ROLLBACKS[way], write), sessions=factory) == rolled_back(), write.__name__
    assert counter.deliver(sessions=factory) == PROCESSED
    factory.kw["bind"].dispose()


@pytest.mark.parametrize("way", ROLLBACKS)
def test_nothing_is_committed_after_a_raw_async_rollback(async_deliverer: AsyncDeliverer, way: str) -> None:
    handlers = [as_async(after(ROLLBACKS[way], write)) for write in WRITES]
    assert async_deliverer.run(*handlers, apply_async) == [*[rolled_back()] * len(WRITES), PROCESSED]


@pytest.mark.parametrize("write", WRITES)
def test_sqlite_conflict_that_rolls_back(counter_on: Callable[..., Counter], write: Handler) -> None:
    handler = after(roll_back_by_conflict, write)
    counter = counter_on("sqlite")
    assert counter.deliver(handler) == rolled_back()
    counter.assert_intact()
    deliverer = AsyncDeliverer(counter_on("sqlite", generated(ASYNC)), "sqlite+aiosqlite")
    assert deliverer.run(as_async(handler), apply_async) == [rolled_back(), PROCESSED]


def test_sqlite_error_that_rolls_back_inside_a_savepoint_keeps_its_verdict(counter_on: Callable[..., Counter]) -> None:
    def handle(session: Session, message: str) -> None:
        with session.begin_nested():
            session.execute(text("INSERT OR ROLLBACK INTO inbox SELECT * FROM inbox"))

    counter = counter_on("sqlite")
    result = counter.deliver(handle)
    assert isinstance(result.error, exc.DBAPIError)
    assert counter.package.classify(result.error).name != "OTHER"
    counter.assert_intact()


@pytest.mark.parametrize("driver_case", ["psycopg", "psycopg2"], indirect=True)
def test_raw_statements_and_savepoints_are_not_taken_for_a_new_transaction(driver_case: DriverCase) -> None:
    def handle(session: Session, message: str) -> None:
        cursor = session.connection().connection.cursor()
        for sql in ("SELECT 1", "SAVEPOINT own", "ROLLBACK TO own"):
            cursor.execute(sql)
        if session.connection().dialect.driver == "psycopg":
            with cursor.connection.transaction():
                cursor.execute("SELECT 1")
        session.execute(text("SELECT 1"), execution_options={"stream_results": True}).all()
        apply(session, message)

    assert driver_case[0].deliver(handle, sessions=sessions(driver_case)) == PROCESSED
