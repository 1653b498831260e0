"""With `api: async`, `publish` is awaited and takes async sessions."""

import asyncio
from contextlib import suppress

import pytest
from sqlalchemy.ext.asyncio import async_scoped_session, async_sessionmaker, create_async_engine
from sqlalchemy.pool import NullPool

from tests.runtime.outbox.publishing.conftest import Rejected
from tests.support.command_line import caller
from tests.support.servers import POSTGRESQL_DRIVER
from tests.support.trees import SPEC_PATHS

CALLER = SPEC_PATHS["outbox_caller"].read_text() + "api: async\n"
BATCHES_AND_DEAD_LETTERS = """
inbox: orders
dialects: [sqlite]
api: async
messages:
  Paid: {account: string, amount: int}
  Credited: {account: string, amount: int}
consumers:
  credit: {handles: Paid, batch: each}
dead_letters: {max_failures: 3}
outbox:
  broker: own
  publishes:
    Credited: {to: credits}
"""
on_sqlite = pytest.mark.parametrize("async_url", ["sqlite+aiosqlite"], indirect=True)


@pytest.fixture(params=["sqlite+aiosqlite", "postgresql+asyncpg", "postgresql+psycopg"])
def async_url(request):
    return request.getfixturevalue(f"{request.param.partition('+')[0]}_url").set(drivername=request.param)


@pytest.fixture
def shop(open_shop, async_url):
    driver = "sqlite" if async_url.get_backend_name() == "sqlite" else POSTGRESQL_DRIVER
    return open_shop("outbox_async", async_url.set(drivername=driver))


@pytest.fixture
def sessions(async_url):
    return async_sessionmaker(create_async_engine(async_url, poolclass=NullPool))


def test_a_handler_and_its_service_publish_with_the_delivery(shop, sessions):
    async def handle(session, message):
        await shop.publish(session, message.amount)
        async with shop.package.service_session(session, sessions) as inner:
            await shop.publish(inner, message.amount * 10)
            await inner.commit()
        if message.amount < 0:
            raise Rejected

    shop.set_handler("credit", handle)
    key = shop.new_key()
    with pytest.raises(Rejected):
        asyncio.run(shop.package.consume_credit(sessions, key, shop.paid(-1)))
    for _ in range(2):
        asyncio.run(shop.package.consume_credit(sessions, key, shop.paid(1)))
    assert shop.amounts() == [1, 10]


def test_application_code_publishes_through_a_scoped_session(shop, sessions):
    async def work():
        session = async_scoped_session(sessions, asyncio.current_task)
        await shop.publish(session, 1)
        await session.rollback()
        await shop.publish(session, 2)
        await session.commit()
        await session.remove()

    asyncio.run(work())
    assert shop.amounts() == [2]


@on_sqlite
def test_a_batch_and_the_replay_of_its_failure_publish_once(open_shop, sessions, async_url, monkeypatch, capsys):
    shop = open_shop(spec=BATCHES_AND_DEAD_LETTERS)
    failing = {2}

    async def handle(session, message):
        await shop.publish(session, message.amount)
        if message.amount in failing:
            raise Rejected

    shop.set_handler("credit", handle)
    batch = [(shop.new_key(), shop.paid(amount)) for amount in (1, 2, 3)]
    asyncio.run(shop.package.consume_credit_batch(sessions, batch))
    assert shop.amounts() == [1, 3]

    key, _ = batch[1]
    letter = (key, b'{"account": "a", "amount": 2}', {"message_id": str(key.message_id)})
    asyncio.run(shop.package.record_failure(sessions, "credit", *letter, shop.package.PermanentFailure()))
    failing.clear()
    replay = caller(monkeypatch, capsys)(shop.package, async_url, "dead-letters", "replay", "--all")
    assert replay.code == 0, replay
    assert shop.amounts() == [1, 3, 2]

    asyncio.run(shop.package.consume_credit_batch(sessions, batch))
    assert shop.amounts() == [1, 3, 2]


@on_sqlite
def test_a_callers_block_publishes_with_its_marker(open_shop, sessions):
    shop = open_shop(spec=CALLER)
    key = shop.new_key()

    async def deliver(attempt):
        async with sessions.begin() as session:
            with suppress(Rejected):
                async with shop.package.deduplicate_credit(session, key) as is_new:
                    if is_new:
                        await shop.publish(session, attempt)
                    if attempt == 1:
                        raise Rejected

    for attempt in (1, 2, 3):
        asyncio.run(deliver(attempt))
    assert shop.amounts() == [2]


def test_a_sync_session_is_rejected(open_shop):
    shop = open_shop("outbox_async")
    with pytest.raises(TypeError, match="`api: async` needs an AsyncSession"):
        asyncio.run(shop.publish(shop.sessions(), 1))
