"""The async runtime on a connection that is shared, or returned to the pool early."""

import asyncio
from contextlib import suppress

import pytest
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine

from tests.runtime.guards.async_delivery import AsyncDeliverer, apply, at_once
from tests.runtime.guards.delivery import DUPLICATE, PROCESSED, DeliveryResult, rolled_back


def test_returning_the_connection_to_the_pool_is_rejected(async_deliverer: AsyncDeliverer) -> None:
    """The only pooled connection must not keep the transaction of a rejected commit."""

    async def give_back(session: AsyncSession, message: str) -> None:
        await apply(session, message)
        with suppress(Exception):
            await session.commit()
        await session.close()

    async def deliveries() -> list[DeliveryResult]:
        engine = create_async_engine(async_deliverer.url, pool_size=1, max_overflow=0)
        try:
            first = await async_deliverer.deliver(engine, give_back)
            async with engine.begin() as connection:  # would commit what the delivery left there
                await connection.execute(text("SELECT 1"))
            return [first, await async_deliverer.deliver(engine), await async_deliverer.deliver(engine)]
        finally:
            await engine.dispose()

    assert asyncio.run(deliveries()) == [rolled_back(), PROCESSED, DUPLICATE]


@pytest.mark.parametrize("async_deliverer", ["aiosqlite"], indirect=True)
def test_concurrent_deliveries_on_one_connection_are_rejected(async_deliverer: AsyncDeliverer) -> None:
    """Closing the second session rolls back the first delivery, because they share the connection."""
    assert at_once(async_deliverer) == rolled_back()
    assert async_deliverer.run(apply, apply) == [PROCESSED, DUPLICATE]
