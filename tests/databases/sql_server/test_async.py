"""Deliveries through aioodbc, whose cursors SQLAlchemy wraps in an adapter."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

import pytest
from sqlalchemy import event, make_url, text
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker, create_async_engine

from tests.conftest import missing
from tests.databases.sql_server.deliveries import DUPLICATE, NEW, REFUSED, SPEC, Bench, DeliveryResult
from tests.support.generated import consume, generated
from tests.support.servers import NoServer

ASYNC_SPEC = f"{SPEC}api: async\n"
Handler = Callable[[AsyncSession, str], Awaitable[None]]


@pytest.fixture(params=["stand-in", "server"])
def bench(request, open_live: Callable[[], Bench], new_bench) -> Bench:
    pytest.importorskip("aioodbc")
    if request.param == "stand-in":
        return new_bench("pyodbc")
    try:
        made = open_live()
    except NoServer as error:
        missing(str(error))
    if made.connect().url.get_driver_name() != "pyodbc":
        pytest.skip("aioodbc is run where the driver of INBOXGEN_TEST_MSSQL_URL is pyodbc")
    made.clear()
    return made


def handler(*batches: str) -> Handler:
    """Return a handler that applies the effect and then executes batches."""

    async def handle(session: AsyncSession, message: str) -> None:
        await session.execute(text("INSERT INTO credits (message) VALUES (:message)"), {"message": message})
        for sql in batches:
            await (await session.connection()).exec_driver_sql(sql)

    return handle


def begin_unseen(session: AsyncSession, message: str) -> Awaitable[None]:
    async def begin() -> None:
        await handler()(session, message)
        raw = await (await session.connection()).get_raw_connection()
        cursor = await raw.driver_connection.cursor()  # type: ignore[union-attr]
        await cursor.execute("BEGIN TRANSACTION")
        await cursor.close()

    return begin()


def deliveries(bench: Bench, *handlers: Handler, setting: str = "", spec: str = ASYNC_SPEC) -> list[DeliveryResult]:
    """Deliver one message to each handler on a single pooled connection, and return the results."""
    package, message = generated(spec), bench.message()

    async def deliver() -> list[DeliveryResult]:
        url = make_url(bench.connect().url).set(drivername="mssql+aioodbc")
        engine = create_async_engine(url, pool_size=1, max_overflow=0)
        if setting:

            @event.listens_for(engine.sync_engine, "connect")
            def set_it(driver: Any, _: object) -> None:
                driver.cursor().execute(setting)

        sessions, results = async_sessionmaker(engine), []
        for handle in handlers:
            try:
                key = package.MessageKey(message_id=message)
                status = (await consume(package, sessions, "credit", key, message, handle)).outcome.name
            except Exception as error:
                status = type(error).__name__
            results.append(DeliveryResult(status, bench.count(message)))
        await engine.dispose()
        return results

    return asyncio.run(deliver())


@pytest.mark.parametrize("setting", ["", "SET NOCOUNT ON"])
def test_new_then_duplicate(bench: Bench, setting: str) -> None:
    assert deliveries(bench, handler(), handler(), setting=setting) == [NEW, DUPLICATE]


@pytest.mark.parametrize(
    "faulty",
    [
        handler("BEGIN TRANSACTION"),
        begin_unseen,
        handler("INSERT INTO orders (number) VALUES ('a'); INSERT INTO orders (number) VALUES ('b'), ('b')"),
        handler("EXEC swallows"),
    ],
    ids=["BEGIN", "BEGIN unseen", "half of a batch", "doomed and swallowed"],
)
def test_breaking_atomicity_is_rejected(bench: Bench, faulty: Handler) -> None:
    first, *others = deliveries(bench, faulty, handler(), handler())
    assert first.left == REFUSED
    assert first.status not in ("PROCESSED", "DUPLICATE")
    assert others == [NEW, DUPLICATE]


def test_rows_after_a_row_count_are_returned(bench: Bench) -> None:
    """SQLAlchemy fetches an identity with a batch, whose result set follows the row count."""

    async def handle(session: AsyncSession, message: str) -> None:
        await handler()(session, message)
        found = await session.execute(
            text("INSERT INTO orders (number) VALUES ('c'); SELECT number FROM orders WHERE number = 'c'")
        )
        assert found.scalars().all() == ["c"]

    assert deliveries(bench, handle, handle) == [NEW, DUPLICATE]
