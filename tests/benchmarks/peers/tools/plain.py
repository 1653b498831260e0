"""The baselines, which the other tools extend, and a hand-written claim."""

import asyncio
from threading import Thread
from uuid import UUID

from sqlalchemy import create_engine, make_url, text
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import sessionmaker

from tests.benchmarks.peers.handler import handle
from tests.support.servers import POSTGRESQL_DRIVER


class NoInbox:
    def __init__(self, setup):
        self.setup = setup
        self.engine = create_engine(make_url(setup.url).set(drivername=POSTGRESQL_DRIVER))
        self.sessions = sessionmaker(self.engine)

    def create_tables(self):
        """Create the tool's own tables. This runs once for each database."""

    def start(self):
        """Prepare this process for deliveries."""

    def apply(self, message):
        with self.sessions.begin() as session:
            handle(session, message)

    def deliver(self, message):
        """Return when the message can be acknowledged, or raise an error to have it redelivered."""
        self.apply(message)

    def process_all(self, messages):
        """Deliver new messages, and return when their effects are committed."""
        for message in messages:
            self.deliver(message)


class NoInboxAsync(NoInbox):
    def __init__(self, setup):
        super().__init__(setup)
        url = make_url(setup.url).set(drivername="postgresql+asyncpg")
        # The pool closes overflow connections after each use, so concurrent jobs would keep reconnecting.
        self.async_sessions = async_sessionmaker(create_async_engine(url, pool_size=10, max_overflow=0))
        # In a thread of its own, the loop also runs a queue's worker between deliveries.
        self.loop = asyncio.new_event_loop()
        Thread(target=self.loop.run_forever, daemon=True).start()

    def run(self, coroutine):
        return asyncio.run_coroutine_threadsafe(coroutine, self.loop).result()

    async def apply_async(self, message):
        async with self.async_sessions.begin() as session:
            await session.run_sync(handle, message)

    async def deliver_async(self, message):
        await self.apply_async(message)

    def deliver(self, message):
        self.run(self.deliver_async(message))

    def process_all(self, messages):
        async def deliver_all():
            for message in messages:
                await self.deliver_async(message)

        self.run(deliver_all())


class ByHand(NoInbox):
    TABLE = text("CREATE TABLE inbox (id uuid, consumer text, received_at timestamptz, PRIMARY KEY (id, consumer))")
    CLAIM = text(
        "INSERT INTO inbox VALUES (:id, 'credit', now()) ON CONFLICT (id, consumer) DO NOTHING"
    ).execution_options(preserve_rowcount=True)

    def create_tables(self):
        with self.engine.begin() as connection:
            connection.execute(self.TABLE)

    def deliver(self, message):
        with self.sessions.begin() as session:
            if session.execute(self.CLAIM, {"id": UUID(message["id"])}).rowcount == 1:
                handle(session, message)
