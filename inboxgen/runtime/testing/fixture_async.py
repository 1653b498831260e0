"""Delivers messages in savepoints of a test's transaction, which commits nothing."""

from collections.abc import AsyncGenerator, Callable
from contextlib import asynccontextmanager, closing
from functools import partial
from typing import Any, TypeVar, cast

from sqlalchemy import Connection
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncSession, async_scoped_session

from ..application.rebound_async import Rebound
from ..claims.errors import AtomicityError
from ..claims.request_session import GivenSession, is_ours_to_end
from ..claims.simulated_commits_async import simulating_commits
from ..consume.transactions_async import (
    Transaction,
    close_transaction,
    commit,
    kept_open,
    transaction,
)
from ..consume.translated_errors import raise_hidden_violation
from ..guards.driver_versions import check_driver
from ..inbox.definition import InboxDefinition
from ..sessions.factories_async import (
    Factory,
    as_current,
    call_factory,
    given_session,
    never_suppressing,
    rebind,
    sessions_for,
    unscoped,
)
from ..sessions.fixtures_async import TEST_SOURCES, FixtureSessions
from ..sessions.flavor_async import core_connection
from .read_only_savepoints import ReadOnlySavepoints
from .savepoints import SavepointGuard, ensure_transaction

_T = TypeVar("_T")
_Begun = tuple[AsyncSession, GivenSession | None]


async def savepoints_in(
    inbox: InboxDefinition,
    test: AsyncSession | async_scoped_session[Any] | AsyncConnection,
    sessions: Factory | None = None,
) -> Factory:
    """Return a factory that delivers in the transaction of `test`.

    Its sessions come from `test` if that is a scoped session, or else from `sessions`.
    """
    if sessions is None:
        sessions = sessions_for(inbox, None)
    if isinstance(test, AsyncConnection):
        return _Savepoints(inbox, sessions, test, None)
    if isinstance(test, async_scoped_session):
        sessions = test
        test_session: AsyncSession = test()
    else:
        test_session = test
    inbox.check_binds(test_session.sync_session)
    connection = await test_session.connection(bind_arguments=dict(inbox.bind))
    return _Savepoints(inbox, sessions, connection, test_session)


@asynccontextmanager
async def delivering_in(
    inbox: InboxDefinition, connection: AsyncConnection
) -> AsyncGenerator[None, None]:
    """Simulate commits on `connection`, and send all deliveries to it."""
    async with simulating_commits(inbox, connection):
        read_only = ReadOnlySavepoints(core_connection(connection))
        previous = TEST_SOURCES.get(inbox)
        TEST_SOURCES[inbox] = partial(_Redirected, inbox, connection, read_only)
        try:
            yield
        finally:
            read_only.close()
            if previous:
                TEST_SOURCES[inbox] = previous
            else:
                del TEST_SOURCES[inbox]


class _Savepoints(Rebound[AsyncSession], FixtureSessions):
    """Replaces each of the inbox's transactions with a savepoint."""

    def __init__(
        self,
        inbox: InboxDefinition,
        sessions: Factory,
        connection: AsyncConnection,
        test_session: AsyncSession | None,
    ) -> None:
        super().__init__(inbox, sessions, connection)
        check_driver(inbox.drivers, connection.dialect)
        self._connection = connection
        self._test_session = test_session

    async def run_own_work(
        self, sessions: Factory, work: Callable[[Connection], _T]
    ) -> _T:
        """Run `work` like a delivery, whose commit only releases its savepoint."""
        async with transaction(self.inbox, sessions) as (session, connection, guard):
            result = await connection.run_sync(work)
            await commit(session, guard)
            return result

    @asynccontextmanager
    async def transaction(
        self, inbox: InboxDefinition
    ) -> AsyncGenerator[Transaction[AsyncSession], None]:
        """Set a savepoint, and roll back to it unless the session commits."""
        if self._test_session:
            await self._test_session.flush()
        await self._connection.run_sync(ensure_transaction)
        async with self._begin() as (session, given):
            guard = await session.run_sync(SavepointGuard, inbox, given)
            with closing(guard):
                try:
                    yield session, self._connection, guard
                except Exception as error:
                    raise_hidden_violation(error)
                    raise
                else:
                    if given:
                        await session.run_sync(close_transaction, guard)
                finally:
                    await session.rollback()
                    if self._test_session:
                        self._test_session.expire_all()

    @asynccontextmanager
    async def _begin(self) -> AsyncGenerator[_Begun, None]:
        async with self._new_session() as session, as_current(self.sessions, session):
            session.sync_session.join_transaction_mode = "create_savepoint"
            await session.begin()
            yield session, None

    @asynccontextmanager
    async def _new_session(self) -> AsyncGenerator[AsyncSession, None]:
        provided = call_factory(unscoped(self.sessions))
        # Check before entering: closing the test's session would discard its work.
        is_session = isinstance(cast("object", provided), AsyncSession)
        if is_session and provided.in_transaction():
            raise AtomicityError(
                "the session is already in a transaction. Pass a factory that returns "
                "a new session, also in a test.",
                misconfigured=True,
            )
        async with never_suppressing(provided) as session:
            rebind(session, self._connection)
            yield session


class _Redirected(_Savepoints):
    """The savepoints of a factory that the application has chosen."""

    def __init__(
        self,
        inbox: InboxDefinition,
        connection: AsyncConnection,
        read_only: ReadOnlySavepoints,
        sessions: Factory,
    ) -> None:
        super().__init__(inbox, sessions, connection, None)
        self._read_only = read_only

    @asynccontextmanager
    async def transaction(
        self, inbox: InboxDefinition
    ) -> AsyncGenerator[Transaction[AsyncSession], None]:
        """Deliver in a savepoint that outlasts the sessions that have only read."""
        enclosing = [*self._read_only.names]
        try:
            async with super().transaction(inbox) as begun:
                yield begun
            await self._connection.run_sync(self._read_only.set_again, enclosing)
        finally:
            self._read_only.names = enclosing

    @asynccontextmanager
    async def _begin(self) -> AsyncGenerator[_Begun, None]:
        """Use the application's own session, as outside a test."""
        session = self._given_session()
        if session is None:
            async with super()._begin() as begun:
                yield begun
            return
        given = GivenSession(self.inbox, session.sync_session)
        async with kept_open(self.inbox, session):
            await session.run_sync(given.begin, is_simulated=True)
            yield session, given

    def _given_session(self) -> AsyncSession | None:
        """Return None for a factory, and for a scoped session that needs a stand-in."""
        session = given_session(self.sessions)
        if session is None:
            return None
        bind = self.inbox.bind_of(session.sync_session)
        is_bound = bind is core_connection(self._connection)
        if session is not cast("object", self.sessions):
            return (
                session if is_bound and is_ours_to_end(session.sync_session) else None
            )
        if not is_bound:
            raise AtomicityError(
                "the session is not bound to the connection of `simulate_commits`, so "
                "its delivery would really commit. Give the route your fixture's "
                "session, as with FastAPI's `dependency_overrides`.",
                misconfigured=True,
            )
        return session
