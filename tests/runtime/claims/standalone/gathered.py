"""Alternate between a delivery that gathers two statements and a correct one, on a pool of one connection."""

import asyncio
from contextlib import suppress
from uuid import uuid4

from sqlalchemy import text
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine

from tests.runtime.claims.standalone.specs import NO_EXTRAS
from tests.support.generated import consume, generated

# The settings for each way to deliver a message.
KINDS = {
    "standalone-consume": "runtime: none\n" + NO_EXTRAS,
    "standalone-claim": "runtime: none\ntransaction: caller\n" + NO_EXTRAS,
    "runtime-consume": "",
    "runtime-claim": "transaction: caller\n",
    "runtime-block": "transaction: caller\n",
}
TIMEOUT_SECONDS = 30


async def deliver(package, kind, sessions, message, work):
    """Return whether the message was new."""
    key = package.MessageKey(message_id=message)
    if kind.endswith("consume"):
        handled = await consume(package, sessions, "credit", key, {}, lambda session, _: work(session))
        return handled.outcome is package.Outcome.PROCESSED
    async with sessions() as session, session.begin():
        if kind.endswith("block"):
            async with package.deduplicate_credit(session, key) as is_new:
                await work(session)
        elif is_new := await package.claim_credit(session, key):
            await work(session)
    return is_new


async def deliver_after_refusals(spec, kind, url, slow_query):
    package = generated(spec + KINDS[kind])
    engine = create_async_engine(url, pool_size=1, max_overflow=0)
    sessions = async_sessionmaker(engine)
    statements = []

    async def correct(session):
        await session.execute(text(slow_query))  # asyncpg breaks only once it has prepared the statement.

    async def gathering(session):
        statements[:] = [asyncio.ensure_future(session.execute(text(slow_query))) for _ in range(2)]
        await asyncio.gather(*statements)

    try:
        async with asyncio.timeout(TIMEOUT_SECONDS):
            assert await deliver(package, kind, sessions, uuid4().hex, correct)
            for _ in range(3):
                message, is_acknowledged = uuid4().hex, False
                with suppress(Exception):  # Where no guard refuses the statement, the driver may run or reject it.
                    is_acknowledged = await deliver(package, kind, sessions, message, gathering)
                await asyncio.gather(*statements, return_exceptions=True)
                assert await deliver(package, kind, sessions, message, correct) is not is_acknowledged
    finally:
        await engine.dispose()
