"""Run the route test on a handler, with a sync or an async driver."""

import asyncio
from uuid import uuid4

import sqlalchemy as sa
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import sessionmaker

from inboxgen.testing import assert_applied_once, assert_applied_once_async
from tests.support.shop import credits


def new_id():
    return uuid4().hex


def registered_listeners():
    engine = sa.create_engine("sqlite://")
    events = (engine.dispatch.before_cursor_execute, engine.dispatch.after_cursor_execute, engine.dispatch.commit)
    listeners = [*engine.dialect.dispatch.handle_error, *(listener for event in events for listener in event)]
    return [listener for listener in listeners if "_Listeners" in getattr(listener, "__qualname__", "")]


class Shop:
    """The tables of tests/support/shop.py. `observer` reads the effects, and the deliveries use `drivername`."""

    def __init__(self, observer, drivername, is_async):
        self.observer = observer
        self.url = observer.url.set(drivername=drivername)
        self.is_async = is_async

    def count_credits(self, message):
        with self.observer.connect() as connection:
            return connection.scalar(sa.select(sa.func.count()).where(credits.c.message == message))

    def check(self, handler, **options):
        """Test `handler(session, message)`, which is synchronous code for either kind of driver."""

        def deliver(sessions, message):
            with sessions() as session:
                return handler(session, message) is not False

        async def deliver_async(sessions, message):
            async with sessions() as session:
                return await session.run_sync(handler, message) is not False

        return self.check_route(deliver_async if self.is_async else deliver, **options)

    def check_route(self, route, **options):
        """Test `route(sessions, message)`, which is a coroutine function for an async driver."""
        options = {"new_message": new_id, "effects": self.count_credits} | options
        if self.is_async:
            return asyncio.run(self._check_async(route, options))
        engine = sa.create_engine(self.url)
        sessions = sessionmaker(engine)
        try:
            return assert_applied_once(deliver=lambda message: route(sessions, message), **options)
        finally:
            engine.dispose()

    async def _check_async(self, route, options):
        engine = create_async_engine(self.url)
        sessions = async_sessionmaker(engine)
        try:
            return await assert_applied_once_async(deliver=lambda message: route(sessions, message), **options)
        finally:
            await engine.dispose()
