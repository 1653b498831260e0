"""Connection and setup errors are not blamed on the message, and cost the caller nothing."""

import asyncio

import pytest
from sqlalchemy import create_engine, event, text
from sqlalchemy.ext.asyncio import async_scoped_session, async_sessionmaker, create_async_engine
from sqlalchemy.orm import scoped_session, sessionmaker
from sqlalchemy.pool import NullPool

from tests.runtime.guards.async_delivery import AsyncDeliverer
from tests.runtime.guards.delivery import apply, rolled_back
from tests.runtime.guards.failing_commits import KILL
from tests.support import shop
from tests.support.generated import ASYNC, generated


class TokenUnavailable(Exception):
    pass


def fetch_token(*_):
    raise TokenUnavailable


def async_engine(async_deliverer):
    return create_async_engine(async_deliverer.url, poolclass=NullPool)


async def consume(counter, sessions, handler=apply):
    async def handle(session, message):
        await session.run_sync(handler, message)

    await counter.package.runtime.consume(sessions, "credit", counter.key, counter.message, handle)


def test_an_error_while_connecting_is_transient(counter):
    engine = create_engine(counter.engine.url)
    event.listen(engine, "do_connect", fetch_token)
    result = counter.deliver(sessions=sessionmaker(engine))
    assert result == rolled_back("TokenUnavailable")
    assert counter.package.classify(result.error).name == "TRANSIENT"
    raised_by_handler = counter.deliver(fetch_token).error
    assert counter.package.classify(raised_by_handler).name == "OTHER"


def test_an_error_while_connecting_is_transient_async(async_deliverer):
    engine = async_engine(async_deliverer)
    event.listen(engine.sync_engine, "do_connect", fetch_token)
    with pytest.raises(TokenUnavailable) as raised:
        asyncio.run(consume(async_deliverer.counter, async_sessionmaker(engine)))
    assert async_deliverer.counter.package.classify(raised.value).name == "TRANSIENT"


def lose_connection_afterwards(counter):
    who, kill = KILL[counter.on]

    def handle(session, message):
        apply(session, message)
        with counter.engine.connect() as other:
            other.execute(text(kill.format(session.scalar(text(who)))))

    return handle


def assert_retriable(counter, error):
    assert not isinstance(error, counter.package.AtomicityError)
    assert counter.package.classify(error).name == "TRANSIENT", repr(error)
    assert shop.count_markers(counter.engine, counter.package, counter.message) == 0


def test_a_connection_lost_at_release_savepoint_is_transient(counter_on):
    pytest.importorskip("pg8000")
    counter = counter_on("postgresql")
    engine = create_engine(counter.engine.url.set(drivername="postgresql+pg8000"), poolclass=NullPool)
    result = counter.deliver(lose_connection_afterwards(counter), sessions=sessionmaker(engine))
    assert_retriable(counter, result.error)


def test_a_connection_lost_at_the_final_check_is_transient_async(counter_on):
    pytest.importorskip("asyncpg")
    counter = counter_on("postgresql", generated(ASYNC))
    sessions = async_sessionmaker(async_engine(AsyncDeliverer(counter, "postgresql+asyncpg")))
    with pytest.raises(Exception) as raised:
        asyncio.run(consume(counter, sessions, lose_connection_afterwards(counter)))
    assert_retriable(counter, raised.value)


def test_a_rejected_scoped_session_keeps_its_work(counter):
    sessions = scoped_session(sessionmaker(counter.engine))
    own = f"caller {counter.message}"
    sessions.begin()
    apply(sessions, own)
    result = counter.deliver(sessions=sessions)
    sessions.commit()
    sessions.remove()
    assert result == rolled_back()
    assert shop.count_credits(counter.engine, own) == 1


def test_a_rejected_scoped_session_keeps_its_work_async(async_deliverer):
    counter = async_deliverer.counter
    own = f"caller {counter.message}"

    async def run():
        sessions = async_scoped_session(async_sessionmaker(async_engine(async_deliverer)), asyncio.current_task)
        await sessions.begin()
        await sessions.execute(shop.credit(own))
        with pytest.raises(counter.package.AtomicityError):
            await consume(counter, sessions)
        await sessions.commit()
        await sessions.remove()

    asyncio.run(run())
    assert shop.count_credits(counter.engine, own) == 1
