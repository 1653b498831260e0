"""With `api: async`, `publish` is awaited and takes async sessions."""

import asyncio

import pytest
from sqlalchemy.ext.asyncio import async_scoped_session, async_sessionmaker, create_async_engine
from sqlalchemy.pool import NullPool

from tests.runtime.publishing.conftest import Rejected
from tests.support.servers import POSTGRESQL_DRIVER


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
        async with shop.package.service_session(session) as inner:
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


def test_a_sync_session_is_rejected(open_shop):
    shop = open_shop("outbox_async")
    with pytest.raises(TypeError, match="session must be of type AsyncSession"):
        asyncio.run(shop.publish(shop.sessions(), 1))
