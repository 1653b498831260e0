"""After an interrupted BEGIN, or in a transaction that was left open, asyncpg commits nothing."""

import asyncio
from concurrent.futures import ThreadPoolExecutor

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine

from tests.runtime.external_effects.conftest import skip_without_server
from tests.support.databases import database
from tests.support.generated import consume, generated

SPEC = "inbox: orders\ndialects: [postgresql]\napi: async\nkey: {message_id: string(9)}\nconsumers: [credit]\n"


async def cancel_begin(engine):
    async with engine.connect() as connection:
        driver = (await connection.get_raw_connection()).driver_connection
        with pytest.raises(TimeoutError):
            async with asyncio.timeout(0):
                await driver.transaction().start()


async def leave_transaction_open(engine):
    async with engine.connect() as connection:
        await (await connection.get_raw_connection()).driver_connection.transaction().start()


async def query_from_another_loop(engine):
    async def query():
        async with engine.connect() as connection:
            await connection.execute(sa.text("SELECT 1"))

    await query()
    with ThreadPoolExecutor() as pool, pytest.raises(RuntimeError, match="different loop"):
        pool.submit(asyncio.run, query()).result()


async def deliver(package, sessions):
    key = package.MessageKey(message_id="a")
    if hasattr(package, "claim_credit"):
        async with sessions.begin() as session:
            await package.claim_credit(session, key)
    else:
        await consume(package, sessions, "credit", key, {}, lambda *_: asyncio.sleep(0))


async def store_dead_letter(package, sessions):
    recorded = await package.record_failure(sessions, "credit", None, b"{", {}, package.PermanentFailure("not JSON"))
    assert recorded.dead


def rows_after_a_retry(package, interrupt, write, table, tmp_path):
    async def fail_and_retry(url):
        engine = create_async_engine(url.set(drivername="postgresql+asyncpg"))
        try:
            await interrupt(engine)
            with pytest.raises(sa.exc.DisconnectionError, match="cannot commit") as raised:
                await write(package, async_sessionmaker(engine))
            assert package.classify(raised.value) is package.Verdict.TRANSIENT
            await write(package, async_sessionmaker(engine))
        finally:
            await engine.dispose()

    with skip_without_server(), database("postgresql", package, tmp_path) as engine:
        asyncio.run(fail_and_retry(engine.url))
        with engine.connect() as connection:
            return connection.scalar(sa.select(sa.func.count()).select_from(table))


@pytest.mark.tier("slow")
@pytest.mark.parametrize("interrupt", [cancel_begin, leave_transaction_open, query_from_another_loop])
@pytest.mark.parametrize("runtime", ["none", "copy"])
@pytest.mark.parametrize("mode", ["managed", "caller"])
def test_connection_is_replaced_before_the_claim(runtime, mode, interrupt, tmp_path):
    package = generated(f"{SPEC}runtime: {runtime}\ntransaction: {mode}\n")
    assert rows_after_a_retry(package, interrupt, deliver, package.Marker, tmp_path) == 1


@pytest.mark.tier("slow")
@pytest.mark.parametrize("interrupt", [cancel_begin, leave_transaction_open])
def test_connection_is_replaced_before_a_dead_letter_is_written(interrupt, tmp_path):
    """No claim precedes the dead letter of an undecodable message, which is acknowledged next."""
    package = generated(f"{SPEC}dead_letters: {{max_failures: 3}}\n")
    assert rows_after_a_retry(package, interrupt, store_dead_letter, package.models.DeadLetter, tmp_path) == 1


@pytest.mark.tier("slow")
@pytest.mark.parametrize("runtime", ["none", "copy"])
@pytest.mark.parametrize("follows_query", [False, True])
def test_transaction_that_has_ended_on_the_driver_is_accepted(runtime, follows_query, tmp_path):
    package = generated(f"{SPEC}runtime: {runtime}\ntransaction: caller\n")

    async def claim(url):
        engine = create_async_engine(url.set(drivername="postgresql+asyncpg"))
        async with async_sessionmaker(engine).begin() as session:
            if follows_query:
                await session.execute(sa.text("SELECT 1"))
            driver = (await (await session.connection()).get_raw_connection()).driver_connection
            async with driver.transaction():
                await driver.execute("SELECT 1")
            is_new = await package.claim_credit(session, package.MessageKey(message_id="a"))
        await engine.dispose()
        return is_new

    with skip_without_server(), database("postgresql", package, tmp_path) as engine:
        assert [asyncio.run(claim(engine.url)) for _ in range(2)] == [True, False]
