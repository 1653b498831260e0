"""A handler ends the transaction without SQLAlchemy, and continues in a new one that has no marker."""

from collections.abc import Callable

import pytest
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncSession
from sqlalchemy.orm import Session

from tests.runtime.guards.async_delivery import AsyncDeliverer
from tests.runtime.guards.async_delivery import apply as apply_async
from tests.runtime.guards.conftest import DriverCase
from tests.runtime.guards.delivery import DUPLICATE, PROCESSED, Counter, DeliveryResult, Handler, apply, rolled_back
from tests.runtime.guards.raw_driver import execute_raw
from tests.runtime.guards.session_factories import sessions

MORE = "INSERT INTO credits (message) VALUES ('more')"
ENDS = ("ROLLBACK", "COMMIT")


def expected(counter: Counter, end: str) -> list[DeliveryResult]:
    """Return the results of the delivery and of the next one."""
    if end == "COMMIT" and counter.on in ("mariadb", "mysql"):  # They cannot refuse it, and all the work is stored.
        return [PROCESSED, DUPLICATE]
    return [rolled_back(), PROCESSED]


def on_the_cursor(end: str) -> Handler:
    def handle(session: Session, message: str) -> None:
        apply(session, message)
        cursor = session.connection().connection.cursor()
        cursor.execute(end)
        if session.connection().dialect.name in ("postgresql", "sqlite"):
            cursor.execute("BEGIN")
        cursor.execute(MORE)

    return handle


@pytest.mark.parametrize("end", ENDS)
def test_transaction_restart_on_the_driver_cursor_loses_nothing(driver_case: DriverCase, end: str) -> None:
    counter, factory = driver_case[0], sessions(driver_case)
    results = [counter.deliver(handler, sessions=factory) for handler in (on_the_cursor(end), apply)]
    assert results == expected(counter, end)


@pytest.mark.parametrize("end", ENDS)
@pytest.mark.parametrize("async_deliverer", ["asyncpg", "aiomysql", "asyncmy"], indirect=True)
def test_transaction_restart_on_an_async_driver_loses_nothing(async_deliverer: AsyncDeliverer, end: str) -> None:
    async def handle(session: AsyncSession, message: str) -> None:
        await apply_async(session, message)
        driver = (await (await session.connection()).get_raw_connection()).driver_connection
        assert driver
        if async_deliverer.counter.on == "postgresql":
            await driver.execute(f"{end}; BEGIN; {MORE}")
            return
        await driver.query(end)
        await driver.query(MORE)

    assert async_deliverer.run(handle, apply_async) == expected(async_deliverer.counter, end)


@pytest.mark.parametrize("end", ENDS)
@pytest.mark.parametrize("on", ["mariadb", "mysql"])
def test_transaction_restart_in_a_procedure_loses_nothing(
    isolated_on: Callable[[str], Counter], on: str, end: str
) -> None:
    counter = isolated_on(on)
    with counter.engine.begin() as connection:
        connection.exec_driver_sql(f"CREATE PROCEDURE settle() BEGIN {end}; START TRANSACTION; {MORE}; END")

    def handle(session: Session, message: str) -> None:
        apply(session, message)
        session.execute(text("CALL settle()"))

    assert [counter.deliver(handle), counter.deliver()] == expected(counter, end)


@pytest.mark.parametrize(
    ("driver_case", "statements"),
    [
        ("psycopg2", ["ROLLBACK; BEGIN"]),
        ("psycopg2", ["ROLLBACK AND CHAIN"]),
        ("psycopg2", ["ROLLBACK", "BEGIN"]),
    ],
    indirect=["driver_case"],
)
def test_restarts_that_psycopg2_does_not_notice_are_rejected(driver_case: DriverCase, statements: list[str]) -> None:
    def handle(session: Session, message: str) -> None:
        for sql in statements:
            execute_raw(session, sql)
        apply(session, message)

    assert driver_case[0].deliver(handle, sessions=sessions(driver_case)) == rolled_back()
