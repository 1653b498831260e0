"""The application that a scenario runs in: its inboxes, its scoped session and its scopes."""

import asyncio
import itertools
from contextlib import asynccontextmanager, contextmanager, suppress
from contextvars import ContextVar

from sqlalchemy.ext.asyncio import async_scoped_session, async_sessionmaker
from sqlalchemy.orm import scoped_session, sessionmaker
from sqlalchemy.util import greenlet_spawn

from tests.product.scopes.programs import Scopes
from tests.product.scopes.scheduler import wait
from tests.support.generated import Change, generated

SCOPE = ContextVar("scope", default=None)
SPEC = """
inbox: orders
table: markers
dialects: [postgresql]
key: {event_id: string(50)}
consumers: [credit]
"""
HANDLER_STUB = 'raise NotImplementedError("credit does not handle its messages yet")'


def package_for(inbox, is_async):
    """Return a generated package. Its handler calls the function that the message brings."""
    spec = SPEC
    if is_async:
        spec += "api: async\n"
    if not inbox.has_runtime:
        spec += "runtime: none\n"
    if inbox.mode == "caller":
        return generated(spec + "transaction: caller\n")
    if inbox.mode == "app.context":
        spec += f"app: {{context: '{__name__}:{'async_context' if is_async else 'sync_context'}'}}\n"
    call = f"{'await ' if is_async else ''}message['handler'](session)"
    return generated(spec, changes=(Change("handlers/credit", HANDLER_STUB, call),))


def sync_context(message):
    """Serve as `app.context`. The message brings the context manager, because each scenario has its own."""
    return message["context"]()


@asynccontextmanager
async def async_context(message):
    manager = sync_context(message)
    await greenlet_spawn(manager.__enter__)
    try:
        yield
    finally:
        await greenlet_spawn(manager.__exit__, None, None, None)


class Application:
    def __init__(self, scenario, engine, scheduler):
        self._scopes = scenario.scopes
        self._scheduler = scheduler
        self._taken_ids = set()
        self._sessions = []
        if scenario.is_async:
            self._sessionmaker = async_sessionmaker(engine)
            self.scoped = async_scoped_session(self.new_session, self._scopefunc(default=asyncio.current_task))
        else:
            self._sessionmaker = sessionmaker(engine)
            self.scoped = scoped_session(self.new_session, self._scopefunc(default=None))

    def new_session(self):
        session = self._sessionmaker()
        self._sessions.append(session)  # Garbage collection would hide a leaked connection.
        return session

    def close_sessions(self):
        """Return leaked connections to the pool, so that they do not affect the next scenario."""
        for session in reversed(self._sessions):
            with suppress(Exception):  # A leaked session can be in any state.
                wait(session.close())

    def delivery_scope(self):
        if not self._scopes.are_shared:
            return self.new_scope()
        return self._scope("tenant" if self._scopes is Scopes.TENANT else None)

    @contextmanager
    def new_scope(self):
        """Enter a scope with the lowest free id."""
        scope_id = next(number for number in itertools.count(1) if number not in self._taken_ids)
        self._taken_ids.add(scope_id)
        try:
            with self._scope(scope_id):
                yield
        finally:
            if self._scopes is Scopes.REUSED_ID:
                self._taken_ids.remove(scope_id)

    @contextmanager
    def _scope(self, value):
        """Set the scope, and call `remove()` at its end, as a Flask context does."""
        token = SCOPE.set(value)
        try:
            yield
        finally:
            self._scheduler.step()
            try:
                wait(self.scoped.remove())
            finally:
                SCOPE.reset(token)

    def _scopefunc(self, default):
        match self._scopes:
            case Scopes.THREAD_OR_TASK:
                return default
            case Scopes.CONSTANT:
                return lambda: 0
            case Scopes.REUSED_ID:
                return _required_scope
        return SCOPE.get


def _required_scope():
    """Raise outside a scope, as Flask-SQLAlchemy's function does."""
    if SCOPE.get() is None:
        raise RuntimeError("working outside of a scope")
    return SCOPE.get()
