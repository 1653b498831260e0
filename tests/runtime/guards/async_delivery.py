"""Deliver messages through the async runtime of a generated package."""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import replace
from typing import Any
from uuid import uuid4

from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker, create_async_engine
from sqlalchemy.pool import StaticPool

from tests.runtime.guards.delivery import Counter, DeliveryResult, rolled_back
from tests.support import shop
from tests.support.generated import consume

DRIVERS = {
    "asyncpg": ("postgresql", "postgresql+asyncpg"),
    "psycopg": ("postgresql", "postgresql+psycopg_async"),
    "aiosqlite": ("sqlite", "sqlite+aiosqlite"),
    "aiomysql": ("mariadb", "mariadb+aiomysql"),
    "asyncmy": ("mysql", "mysql+asyncmy"),
}
Handler = Callable[[AsyncSession, str], Awaitable[None]]


async def apply(session: AsyncSession, message: str) -> None:
    await session.execute(shop.credit(message))


class AsyncDeliverer:
    """Delivers one message through the async runtime."""

    def __init__(self, counter: Counter, drivername: str) -> None:
        self.counter = counter
        self.url = counter.engine.url.set(drivername=drivername)

    def run(self, *handlers: Handler, **options: Any) -> list[DeliveryResult]:
        """Deliver the message to each handler in turn, on one engine."""

        async def deliver_each() -> list[DeliveryResult]:
            engine = create_async_engine(self.url, **options)
            try:
                return [await self.deliver(engine, handler) for handler in handlers]
            finally:
                await engine.dispose()

        return asyncio.run(deliver_each())

    async def deliver(self, engine: Any, handler: Handler = apply) -> DeliveryResult:
        counter, error = self.counter, None
        sessions = async_sessionmaker(engine)
        try:
            handled = await consume(counter.package, sessions, "credit", counter.key, counter.message, handler)
            status = handled.outcome.name
        except asyncio.CancelledError:  # not kept, because its traceback references the cursor
            status = "CancelledError"
        except Exception as raised:
            status, error = type(raised).__name__, raised
        return counter.result(status, error)


async def swallow_unseen(session: AsyncSession, message: str) -> None:
    """Swallow a driver error that SQLAlchemy does not see. PostgreSQL would silently roll back at COMMIT."""
    await apply(session, message)
    raw = (await (await session.connection()).get_raw_connection()).driver_connection
    with suppress(Exception):
        await raw.execute("SELECT no_such_column")  # type: ignore[union-attr]


def at_once(async_deliverer: AsyncDeliverer) -> DeliveryResult:
    """Deliver a second message on the same connection while the first is being handled."""
    other = AsyncDeliverer(replace(async_deliverer.counter, message=uuid4().hex), async_deliverer.url.drivername)

    async def deliveries() -> DeliveryResult:
        engine = create_async_engine(async_deliverer.url, poolclass=StaticPool)
        handled, refusal = asyncio.Event(), asyncio.Event()

        async def wait(session: AsyncSession, message: str) -> None:
            handled.set()
            await refusal.wait()
            await apply(session, message)

        try:
            first = asyncio.create_task(async_deliverer.deliver(engine, wait))
            await handled.wait()
            assert await other.deliver(engine) == rolled_back()
            refusal.set()
            return await first
        finally:
            await engine.dispose()

    return asyncio.run(deliveries())
