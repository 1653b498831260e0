"""Begins, commits and rolls back a guarded transaction."""

from abc import ABC, abstractmethod
from collections.abc import AsyncGenerator, Callable
from contextlib import AbstractAsyncContextManager, asynccontextmanager, suppress
from typing import Any, Generic, TypeVar, cast

from sqlalchemy import Connection, Engine, RowMapping, exc
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncSession
from sqlalchemy.orm import Session

from ..claims.api_async import as_context
from ..claims.claim import SKIPPED_COMMIT
from ..claims.classifier import Fault
from ..claims.errors import AtomicityError
from ..claims.hold_statements import UNSTREAMED
from ..claims.request_session import GivenSession, is_in_foreign_transaction
from ..guards.driver_versions import check_driver
from ..guards.guard import Guard
from ..inbox.definition import InboxDefinition
from ..sessions.factories_async import (
    as_scoped,
    call_factory,
    ensure_context,
    never_suppressing,
    own_scope,
)
from ..sessions.fixtures_async import TEST_SOURCES
from ..sessions.flavor_async import needs_rollback
from ..support.error_causes import find_cause, is_read_only
from ..support.optional_internals import discard_connections
from ..support.text import describe, with_grantee
from .translated_errors import raise_hidden_violation

# On these databases, closing the connection saves a second ROLLBACK.
_ROLL_BACK_BY_CLOSING = ("mysql", "sqlite")

_S = TypeVar("_S", bound=AsyncSession)
Transaction = tuple[_S, AsyncConnection, Guard]


class TransactionSource(ABC, Generic[_S]):
    """A session factory that provides the transactions too. See `Rebound`."""

    @abstractmethod
    def __call__(self) -> _S:
        """Return a new session."""

    @abstractmethod
    def transaction(
        self, inbox: InboxDefinition
    ) -> AbstractAsyncContextManager[Transaction[_S]]:
        """Begin a guarded transaction, and roll it back unless the caller commits."""


def transaction(
    inbox: InboxDefinition, sessions: _S | Callable[[], _S]
) -> AbstractAsyncContextManager[Transaction[_S]]:
    """Begin a guarded transaction, and roll it back unless the caller commits.

    If `sessions` is a session, its open transaction is continued instead.
    """
    if isinstance(cast("object", sessions), TransactionSource):
        begin = cast("TransactionSource[_S]", sessions).transaction(inbox)
    elif inbox in TEST_SOURCES:
        begin = TEST_SOURCES[inbox](sessions).transaction(inbox)
    else:
        begin = new_transaction(inbox, sessions)
    if inbox.context or as_scoped(sessions):
        return _in_context(inbox, sessions, begin)
    return begin


@asynccontextmanager
async def _in_context(
    inbox: InboxDefinition,
    sessions: object,
    begin: AbstractAsyncContextManager[Transaction[_S]],
) -> AsyncGenerator[Transaction[_S], None]:
    async with ensure_context(inbox, sessions), own_scope(sessions), begin as begun:
        yield begun


@asynccontextmanager
async def new_transaction(
    inbox: InboxDefinition, sessions: _S | Callable[[], _S]
) -> AsyncGenerator[Transaction[_S], None]:
    """Implement transaction(). Only a session that a factory has made is closed."""
    is_session = isinstance(sessions, AsyncSession)
    source: Any = sessions
    provided: _S = source if is_session else call_factory(source)
    manager = cast("AbstractAsyncContextManager[_S]", provided)
    bind = given = None
    # Check before entering, because the exit would discard the caller's work.
    if is_session or as_scoped(sessions):
        given = GivenSession(inbox, provided.sync_session)
        bind = _check_session(inbox, provided, may_continue=is_session)
        manager = kept_open(inbox, provided)
    elif isinstance(cast("object", provided), AsyncSession):
        bind = _check_session(inbox, provided)
        manager = as_context(provided)
    else:
        manager = never_suppressing(manager)
    async with manager as session:
        if bind is None or session is not provided:  # it was a context manager
            bind = _check_session(inbox, session)
        guard = await session.run_sync(_begin, inbox, given)
        connection = await session.connection(bind_arguments=dict(inbox.bind))
        try:
            yield session, connection, guard
            if not guard.committed and connection.in_transaction():
                await _end_uncommitted(session, connection, guard, bind)
        except Exception as error:
            await _after_error(session, connection, guard, error)
            if explained := guard.hold.explain(error):
                raise explained  # noqa: B904
            raise_hidden_violation(error)
            raise
        finally:
            try:
                if needs_rollback(session):
                    await _roll_back(inbox, session)
            finally:
                guard.close()


@asynccontextmanager
async def kept_open(inbox: InboxDefinition, session: _S) -> AsyncGenerator[_S, None]:
    """Leave the application's own session open, but without a transaction."""
    try:
        yield session
    finally:
        if session.in_transaction():
            await _roll_back(inbox, session)


async def commit(session: AsyncSession, guard: Guard) -> None:
    """Commit the marker and the effect, verify the COMMIT, and run its callbacks."""
    guard.allow_commit()
    await session.commit()
    if not guard.committed:
        raise AtomicityError(SKIPPED_COMMIT)
    guard.inbox.logged_errors.clear()
    if guard.given:
        guard.given.note_commit()
    if guard.callbacks:
        guard.close()  # the rules for handlers do not apply to callbacks
        for callback in guard.callbacks:
            await session.run_sync(callback.run)


async def wait_for_standby(
    session: AsyncSession, guard: Guard, marker: RowMapping
) -> None:
    """Wait until a synchronous standby, if there is one, has the markers just read."""
    barrier = guard.database.replication_barrier(marker)
    if barrier is None:
        return
    connection = await session.connection(bind_arguments=dict(guard.inbox.bind))
    await connection.execute(barrier, execution_options=UNSTREAMED)
    await commit(session, guard)


async def check_isolation_level(connection: AsyncConnection) -> None:
    """Raise AtomicityError if SQLite's shared cache can expose uncommitted markers."""
    if connection.dialect.name != "sqlite":
        return
    if await connection.get_isolation_level() == "READ UNCOMMITTED":
        raise AtomicityError(
            "fast_path and batch are unsafe at isolation level READ UNCOMMITTED. Use "
            "SERIALIZABLE, or disable them.",
            misconfigured=True,
        )


def _check_session(
    inbox: InboxDefinition, session: AsyncSession, *, may_continue: bool = False
) -> Engine | Connection:
    """Return the session's bind, or raise if it cannot run a transaction of its own."""
    bind = inbox.bind_of(session.sync_session)
    check_driver(inbox.drivers, bind.dialect)
    is_open = session.in_transaction() and not may_continue
    if is_open or is_in_foreign_transaction(session.sync_session, bind):
        raise AtomicityError(
            "the session or its connection is already in a transaction. Pass a "
            "factory that returns a new session bound to an engine. In a test, "
            "pass the result of this inbox's own `testing.sessions_in`, or use its "
            "`testing.simulate_commits` in the fixture.",
            misconfigured=True,
        )
    if inbox.session_class and not isinstance(session, inbox.session_class()):
        raise AtomicityError(
            "the session is not an instance of `app.session_class`. Create the "
            f"factory with class_={inbox.session_class().__name__}.",
            misconfigured=True,
        )
    if session.sync_session.twophase:
        raise AtomicityError(
            "twophase=True is not supported. Use sessions without two-phase commit.",
            misconfigured=True,
        )
    return bind


def _begin(
    session: Session, inbox: InboxDefinition, given: GivenSession | None
) -> Guard:
    if given:
        given.begin(session, is_simulated=False)
        return Guard(inbox, session, given.connect(session), given)
    session.begin()
    return Guard(inbox, session, session.connection(bind_arguments=dict(inbox.bind)))


async def _after_error(
    session: AsyncSession, connection: AsyncConnection, guard: Guard, error: Exception
) -> None:
    """Report an incomplete deployment, and discard the connections that are unfit."""
    if isinstance(error, exc.DBAPIError):
        _log_if_undeployed(guard, error)
    if _found_server_read_only(guard, error):
        discard_connections(guard.connection.engine)
    # On SQL Server, @@TRANCOUNT or the SET options may be wrong after these errors.
    is_unfit = guard.database.names[0] == "mssql" and any(
        find_cause(error, kind) for kind in (AtomicityError, exc.DBAPIError)
    )
    if is_unfit and not connection.closed:
        await connection.run_sync(_discard, guard)
    await _roll_back(guard.inbox, session)


def _discard(connection: Connection, guard: Guard) -> None:
    with suppress(Exception):
        if not connection.invalidated:
            guard.hold.rollback()  # This deletes a marker that has escaped.
    connection.invalidate()


def _found_server_read_only(guard: Guard, error: Exception) -> bool:
    """Distinguish a read-only server from what the application has made read-only."""
    if guard.has_claimed:
        return False  # if the server has changed since, the next claim finds out
    # A handler that needs no claim can also get this error from a replica's engine.
    return guard.hold.has_seen_error and is_read_only(guard.inbox.classifier, error)


def _log_if_undeployed(guard: Guard, error: exc.DBAPIError) -> None:
    """Log a missing table, column or privilege once until the next commit succeeds."""
    inbox = guard.inbox
    text = str(error.orig)
    if (
        inbox.classifier.diagnose(error) is Fault.UNDEPLOYED
        and text not in inbox.logged_errors
    ):
        inbox.logged_errors.add(text)
        inbox.log.error(
            "%s. Check that the migrations and grants are applied. %s",
            text,
            with_grantee(guard.database.grants),
        )


async def _roll_back(inbox: InboxDefinition, session: AsyncSession) -> None:
    """Roll back, and discard the connection if the rollback fails."""
    try:
        await session.rollback()
    except Exception as error:  # the server may have ended the transaction
        inbox.log.warning("rollback failed: %s", describe(error))
        await session.invalidate()


async def _end_uncommitted(
    session: AsyncSession,
    connection: AsyncConnection,
    guard: Guard,
    bind: Engine | Connection,
) -> None:
    """Roll back with fewer round trips than session.rollback(), where possible."""
    if guard.given:
        await session.run_sync(close_transaction, guard)
    elif guard.database.names[0] in _ROLL_BACK_BY_CLOSING and isinstance(bind, Engine):
        # After session.rollback(), the pool would send another ROLLBACK. A connection
        # that the session is bound to belongs to the application, and must stay open.
        try:
            await connection.close()
        except Exception as error:
            guard.inbox.log.warning("rollback failed: %s", describe(error))
        await session.close()


def close_transaction(session: Session, guard: Guard) -> None:
    """Roll back without expiring the route's objects, which no handler has changed."""
    try:
        if root := session.get_transaction():
            root.close()
    except Exception as error:
        guard.inbox.log.warning("rollback failed: %s", describe(error))
        session.invalidate()
