"""Deliver messages on SQL Server through an async package."""

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

from sqlalchemy import event, make_url, text
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker, create_async_engine

from tests.databases.sql_server.deliveries import SPEC, Bench, DeliveryResult
from tests.support.generated import consume, generated

ASYNC_SPEC = f"{SPEC}api: async\n"
Handler = Callable[[AsyncSession, str], Awaitable[None]]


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
