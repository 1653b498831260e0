"""Async deliveries with SQLModel's session class."""

import asyncio
from functools import partial

import pytest
from sqlalchemy import NullPool
from sqlalchemy.ext.asyncio import async_scoped_session, async_sessionmaker, create_async_engine
from sqlmodel import select

from tests.runtime.application import sqlmodel_shop
from tests.runtime.application.conftest import module, on_postgresql
from tests.runtime.application.sqlmodel_shop import Article, tenant
from tests.support.generated import generated

pytestmark = on_postgresql


@pytest.fixture
def package(shop, monkeypatch):
    package = generated(sqlmodel_shop.SPEC)
    url = shop.engine.url.set(drivername="postgresql+asyncpg")
    monkeypatch.setattr(sqlmodel_shop, "engine", create_async_engine(url, poolclass=NullPool))
    package.app_sessions.load.cache_clear()
    Article.__table__.create(shop.engine)
    yield package
    Article.__table__.drop(shop.engine)


async def titles(session):
    return sorted(await session.exec(select(Article.title)))


async def publish(session, message):
    session.add(Article(title=f"{tenant.get()} after {await titles(session)}"))


async def deliver(package, sessions, handler=publish):
    module(package, "handlers.publish").handle = handler
    handled = await package.consume_publish(sessions, package.MessageKey(message_id="a"), {"tenant": "acme"})
    return handled.outcome.name


def test_a_delivery_in_a_test_transaction_and_then_a_real_one(package):
    async def scenario():
        async with package.app_sessions() as session:
            session.add(Article(title="fixture"))
            sessions = await module(package, "testing").sessions_in(session)
            assert [await deliver(package, sessions) for _ in range(2)] == ["PROCESSED", "DUPLICATE"]
            assert await titles(session) == ["acme after ['fixture']", "fixture"]
            await session.rollback()
            assert await deliver(package, package.app_sessions) == "PROCESSED"
            assert await titles(session) == ["acme after []"]

    asyncio.run(scenario())


def test_a_scoped_session_is_the_handlers_session(package):
    async def scenario():
        scoped = async_scoped_session(package.app_sessions.load(), asyncio.current_task)
        assert await deliver(package, scoped, lambda _, message: publish(scoped(), message)) == "PROCESSED"
        async with scoped() as session:
            assert await titles(session) == ["acme after []"]

    asyncio.run(scenario())


def test_a_service_and_its_callback_have_the_applications_class_and_context(package):
    seen = []

    async def notify():
        async with package.app_sessions() as session:
            seen.append((tenant.get(), await titles(session)))

    async def handle(session, message):
        async with package.service_session(session, package.app_sessions) as inner:
            await publish(inner, message)
            package.after_commit(inner, notify)
            await inner.commit()

    async def scenario():
        async with package.app_sessions() as session:
            await deliver(package, await module(package, "testing").sessions_in(session), handle)
        await deliver(package, package.app_sessions, handle)

    asyncio.run(scenario())
    assert seen == [("acme", []), ("acme", ["acme after []"])]


def test_only_the_handlers_task_counts(package):
    async def write(other, *_):
        other.add(Article(title="other"))
        await other.flush()

    async def scenario():
        async with package.app_sessions() as other:
            with pytest.raises(package.AtomicityError, match="another session"):
                await deliver(package, package.app_sessions, partial(write, other))
            outcome = await deliver(package, package.app_sessions, lambda *_: asyncio.create_task(write(other)))
            assert outcome == "PROCESSED"

    asyncio.run(scenario())


def test_a_factory_of_another_class_is_a_wiring_mistake(package):
    with pytest.raises(package.AtomicityError, match="session_class") as raised:
        asyncio.run(module(package, "wiring").check_wiring(async_sessionmaker(sqlmodel_shop.engine)))
    assert raised.value.misconfigured
