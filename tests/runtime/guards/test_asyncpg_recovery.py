"""The application's asyncpg engine recovers when the server drops its prepared statements."""

import asyncio

import pytest
from sqlalchemy import event, exc, text
from sqlalchemy.ext.asyncio import create_async_engine

from tests.runtime.guards.async_delivery import AsyncDeliverer, apply
from tests.runtime.guards.delivery import PROCESSED
from tests.support.generated import ASYNC, generated


@pytest.fixture
def new_message(counter_on):
    pytest.importorskip("asyncpg")
    return lambda: AsyncDeliverer(counter_on("postgresql", generated(ASYNC)), "postgresql+asyncpg")


def discarding_engine(url):
    engine = create_async_engine(url)

    @event.listens_for(engine.sync_engine, "reset")
    def discard(connection, _record, _state):
        connection.rollback()
        connection.run_async(lambda driver: driver.execute("DISCARD ALL"))

    return engine


def test_a_pool_that_resets_with_discard_all_fails_one_delivery(new_message, caplog):
    async def deliver_each():
        engine = discarding_engine(new_message().url)
        results = [await new_message().deliver(engine) for _ in range(6)]
        await engine.dispose()
        return results

    first, failed, *later = asyncio.run(deliver_each())
    assert [first, *later] == [PROCESSED] * 5
    assert generated(ASYNC).classify(failed.error).name == "TRANSIENT"
    assert caplog.text.count("stops caching") == 1


@pytest.mark.parametrize("statement", ["EXECUTE missing", "deallocate missing", "SELECT pg_temp.run_missing()"])
def test_a_handler_can_catch_the_error_for_a_name_of_its_own(new_message, statement):
    function = "CREATE FUNCTION pg_temp.run_missing() RETURNS void LANGUAGE sql AS 'DEALLOCATE missing'"

    async def handle(session, message):
        await session.execute(text(function))
        with pytest.raises(exc.DBAPIError, match='"missing" does not exist'):
            async with session.begin_nested():
                await session.execute(text(statement))
        await apply(session, message)

    assert new_message().run(handle) == [PROCESSED]


def test_an_engine_without_deliveries_is_left_alone(new_message):
    async def select_twice():
        engine = discarding_engine(new_message().url)
        try:
            for _ in range(2):
                async with engine.connect() as connection:
                    await connection.execute(text("SELECT 1"))
        finally:
            await engine.dispose()

    assert new_message().run(apply) == [PROCESSED]
    with pytest.raises(exc.DBAPIError, match="does not exist") as raised:
        asyncio.run(select_twice())
    assert not raised.value.connection_invalidated
