"""The async runtime has the same guards as the sync one, and also handles cancellation."""

import asyncio
import gc
from contextlib import suppress

import pytest
from sqlalchemy import insert, text
from sqlalchemy.exc import DBAPIError
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine

from tests.runtime.guards.async_delivery import DRIVERS, AsyncDeliverer, apply, swallow_unseen
from tests.runtime.guards.delivery import DUPLICATE, PROCESSED, DeliveryResult, rolled_back
from tests.runtime.guards.handlers import TAKEN
from tests.support import shop
from tests.support.generated import is_standalone
from tests.support.library import runtime_module


async def _violate(session: AsyncSession) -> None:
    for _ in range(2):
        await session.execute(insert(shop.orders).values(number=TAKEN))


async def _swallow(session: AsyncSession, message: str) -> None:
    await apply(session, message)
    with suppress(DBAPIError):
        await _violate(session)


async def _nested(session: AsyncSession, message: str) -> None:
    await apply(session, message)
    with suppress(DBAPIError):
        async with session.begin_nested():
            await _violate(session)


async def _violation(session: AsyncSession, message: str) -> None:
    await apply(session, message)
    await _violate(session)


@pytest.mark.parametrize("async_deliverer", ["asyncpg", "psycopg"], indirect=True)
def test_swallowed_driver_level_error_is_rejected(async_deliverer: AsyncDeliverer) -> None:
    assert async_deliverer.run(swallow_unseen, apply, apply) == [rolled_back(), PROCESSED, DUPLICATE]


def test_swallowed_error_is_rejected(async_deliverer: AsyncDeliverer) -> None:
    assert async_deliverer.run(_swallow, apply, apply) == [rolled_back(), PROCESSED, DUPLICATE]


def test_error_inside_a_savepoint_is_allowed(async_deliverer: AsyncDeliverer) -> None:
    assert async_deliverer.run(_nested, _nested) == [PROCESSED, DUPLICATE]


def test_violation_is_raised(async_deliverer: AsyncDeliverer) -> None:
    ends = async_deliverer.run(_violation, apply, apply)
    assert ends == [rolled_back("IntegrityError"), PROCESSED, DUPLICATE]
    assert ends[0].error
    assert async_deliverer.counter.package.classify(ends[0].error).name == "CONFLICT"


def test_autocommit_is_rejected(async_deliverer: AsyncDeliverer) -> None:
    assert async_deliverer.run(apply, isolation_level="AUTOCOMMIT") == [rolled_back()]
    assert async_deliverer.run(apply) == [PROCESSED]


@pytest.mark.parametrize("async_deliverer", [name for name in DRIVERS if name != "asyncpg"], indirect=True)
def test_autocommit_of_the_driver_is_rejected(async_deliverer: AsyncDeliverer) -> None:
    on_sqlite = async_deliverer.counter.on == "sqlite"
    arguments = {"isolation_level": None} if on_sqlite else {"autocommit": True}
    assert async_deliverer.run(apply, connect_args=arguments) == [rolled_back()]
    assert async_deliverer.run(apply) == [PROCESSED]


@pytest.mark.parametrize("where", ["before", "after", "in a statement"])
def test_cancellation_leaves_the_message_intact(async_deliverer: AsyncDeliverer, where: str) -> None:
    """The pool has one connection, so any state left by the cancelled delivery would affect the next."""
    slow = {
        "postgresql": "SELECT pg_sleep(2)",
        "mariadb": "SELECT sleep(2)",
        "mysql": "SELECT sleep(2)",
        "sqlite": "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1000000)"
        " SELECT max(i) FROM n",
    }

    async def cancelled() -> list[DeliveryResult]:
        engine = create_async_engine(async_deliverer.url, pool_size=1, max_overflow=0)
        reached = asyncio.Event()

        async def handle(session: AsyncSession, message: str) -> None:
            if where != "before":
                await apply(session, message)
            reached.set()
            if where == "in a statement":
                await session.execute(text(slow[async_deliverer.counter.on]))
            await asyncio.sleep(60)

        try:
            task = asyncio.create_task(async_deliverer.deliver(engine, handle))
            await reached.wait()
            await asyncio.sleep(0.05)
            task.cancel()
            first = await task
            # SQLite holds its lock until the cancelled cursor, which is in a reference cycle, is collected.
            gc.collect()
            results = [first, await async_deliverer.deliver(engine), await async_deliverer.deliver(engine)]
            if not is_standalone(async_deliverer.counter.package):  # which stores nothing in the pool
                async with engine.connect() as connection:
                    hold_of = runtime_module(async_deliverer.counter.package, "claims.hold").hold_of
                    assert await connection.run_sync(hold_of) is None
            return results
        finally:
            await engine.dispose()

    assert asyncio.run(cancelled()) == [rolled_back("CancelledError"), PROCESSED, DUPLICATE]


def test_timeout_leaves_the_message_intact(async_deliverer: AsyncDeliverer) -> None:
    async def handle(session: AsyncSession, message: str) -> None:
        await apply(session, message)
        async with asyncio.timeout(0.05):
            await asyncio.sleep(60)

    assert async_deliverer.run(handle, apply) == [rolled_back("TimeoutError"), PROCESSED]


def test_concurrent_tasks_process_a_message_once(async_deliverer: AsyncDeliverer) -> None:
    async def race() -> list[str]:
        engine = create_async_engine(async_deliverer.url, pool_size=8)
        try:
            return [
                result.status for result in await asyncio.gather(*(async_deliverer.deliver(engine) for _ in range(8)))
            ]
        finally:
            await engine.dispose()

    statuses = asyncio.run(race())
    assert statuses.count("PROCESSED") == 1, statuses
    assert statuses.count("DUPLICATE") == 7, statuses
    assert async_deliverer.run(apply) == [DUPLICATE]
