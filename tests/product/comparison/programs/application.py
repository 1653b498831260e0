"""The application that a program runs in."""

import asyncio
import uuid
from contextlib import asynccontextmanager
from contextvars import ContextVar

from sqlalchemy.ext.asyncio import async_scoped_session, async_sessionmaker
from sqlalchemy.orm import sessionmaker

from .tables import Effect

IS_ASYNC = async_sessionmaker is not sessionmaker  # The sync copy has the same name on both sides.
WAIT_SECONDS = 20  # How long a program waits for another thread or task.
REQUEST_ID = ContextVar("request_id", default=None)
SCOPES = {
    "default": asyncio.current_task if IS_ASYNC else None,  # None is thread-local.
    "request": REQUEST_ID.get,
    "constant": lambda: 1,  # Like a request id in a worker.
}


class Rejected(Exception):
    """An error of the application."""


class App:
    """The application's side of one run. `packages` has the package of each variant."""

    def __init__(self, packages, variant, engine, scope):
        self.packages = packages
        self.inbox = packages[variant]
        self.mode = variant.split(".")[1]
        self.run = uuid.uuid4().hex
        self.service = self.inbox.service_session
        self.factory = async_sessionmaker(engine)
        self.scope = scope
        self.scoped = async_scoped_session(self.factory, SCOPES[scope]) if scope else None

    def add(self, session, name):
        effect = Effect(run=self.run, name=name)
        session.add(effect)
        return effect

    @asynccontextmanager
    async def get_db(self, session):
        """Follow the guide's recipe for services that open their own sessions."""
        async with self.service(session, self.factory) as db:
            yield db
            await db.commit()

    async def deliver(self, handler, suffix="", sessions=None):
        """Deliver the run's message, or with `suffix` another one."""
        key = self.inbox.MessageKey(event_id=self.run + suffix)
        sessions = sessions or self.scoped or self.factory
        if self.mode == "consume":
            await self.inbox.consume_credit(sessions, key, {"run": handler})
            return
        async with sessions() as session:
            if self.mode == "block":
                async with self.inbox.deduplicate_credit(session, key) as is_new:
                    if is_new:
                        await handler(session)
            elif await self.inbox.claim_credit(session, key):
                await handler(session)
            await session.commit()
