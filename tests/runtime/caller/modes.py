"""Deliver an application's message in either transaction mode, with the same test code."""

from contextlib import contextmanager

from sqlalchemy.ext.asyncio import AsyncEngine, async_session, async_sessionmaker
from sqlalchemy.orm import sessionmaker
from sqlalchemy.util import await_only, greenlet_spawn

from tests.support.generated import ASYNC, SYNC, consume, generated


class Mode:
    """A package's functions for synchronous sessions. `sent` has the names of the callbacks that ran."""

    def __init__(self, app, package):
        self.app = app
        self.package = package
        self.sent = []

    def after_commit(self, session, callback):
        self.package.after_commit(async_session(session) or session, callback)

    def send(self, session, name):
        self.after_commit(session, lambda: self.sent.append(name))

    @contextmanager
    def service_session(self, session, factory=None):
        factory = factory or (async_sessionmaker(expire_on_commit=False) if self.app.is_async else sessionmaker())
        with self.app.entered(self.package.service_session(async_session(session) or session, factory)) as inner:
            yield inner.sync_session if self.app.is_async else inner


class Caller(Mode):
    def __init__(self, app):
        super().__init__(app, app.package)

    def deliver(self, handle):
        with self.app.session() as session:
            try:
                with self.app.block(session) as is_new:
                    if is_new:
                        handle(session)
            finally:
                session.commit()  # even after a failed block, which must have left nothing
        return is_new


class Claiming(Caller):
    """Uses `claim_*`, which leaves the rollback to its caller."""

    def deliver(self, handle):
        with self.app.session() as session:
            if is_new := self.app.claim(session):
                handle(session)
            session.commit()
        return is_new


class Managed(Mode):
    def __init__(self, app, settings=""):
        super().__init__(app, generated((ASYNC if app.is_async else SYNC) + settings))

    def deliver(self, handle, consumer="credit"):
        key = self.package.MessageKey(message_id=self.app.message)
        with self.app.session() as unused:
            if self.app.is_async:
                sessions = async_sessionmaker(AsyncEngine(unused.bind))
                delivery = consume(
                    self.package,
                    sessions,
                    consumer,
                    key,
                    None,
                    lambda session, _: greenlet_spawn(handle, session.sync_session),
                )
                handled = await_only(delivery)
            else:
                handled = consume(
                    self.package, sessionmaker(unused.bind), consumer, key, None, lambda session, _: handle(session)
                )
        return handled.outcome is self.package.Outcome.PROCESSED
