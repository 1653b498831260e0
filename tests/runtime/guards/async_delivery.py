"""Deliver messages through the async runtime of a generated package."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker, create_async_engine

from tests.runtime.guards.delivery import Counter, DeliveryResult
from tests.runtime.races import shop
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
