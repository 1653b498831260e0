# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Implements `service_session`, for code that commits or rolls back by itself."""

from collections.abc import Generator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from functools import partial
from typing import Any, cast

from sqlalchemy import Connection
from sqlalchemy.orm import Session, scoped_session

from ..claims.api_sync import new_task_lock
from ..claims.current_session_sync import AnySession, Factory, current_session
from ..claims.errors import AtomicityError
from ..claims.inbox import Inbox
from ..sessions.rebinding_sync import rebind
from .binds import Binds
from .detached import watch_detached, watch_merges
from .follow_ups import FollowUps
from .request_state import Request, RequestState
from .write_log import (
    EARLY_COMMIT,
    LOST_WRITE,
    WriteLog,
    refuse,
    refuse_outer_commit,
    watch_commit,
    watch_service,
)

_TURN = "inboxgen_service_turn"  # On the outer session, while a service flushes it.


class ServiceSessions:
    """One service, whose transactions are savepoints on its caller's connection."""

    def __init__(
        self, inbox: Inbox, session: AnySession, factory: Factory | None
    ) -> None:
        self._inbox = inbox
        self._caller = session
        self._factory = factory
        self._given_factory: object = factory or session
        self._sessions: list[Session] = []  # A scoped session can create several.
        self._follow_ups = FollowUps()

    @classmethod
    @contextmanager
    def open(
        cls, inbox: Inbox, session: AnySession, factory: Factory | None
    ) -> Generator[Any, None, None]:
        """Yield the service's session, and keep its work unless it raises."""
        # As a decorator, this is entered again for each call, which needs a new object.
        service = cls(inbox, session, factory).entered()
        with in_turn(current_session(session), service) as inner:
            yield inner

    @contextmanager
    def entered(self) -> Generator[Session, None, None]:
        """Implement `open`. An object can be entered only once."""
        given: tuple[object, ...] = (self._caller, self._factory)
        if any(isinstance(item, scoped_session) for item in given):
            self._inbox.require_scopes()
        outer = current_session(self._caller)
        inner = self._new_session(outer)
        self._inbox.check_binds(outer)
        connection = outer.connection(bind_arguments=dict(self._inbox.bind))
        self._inbox.require_transaction(connection)
        outer.flush()
        try:
            with self._joined(inner, outer, connection):
                yield inner
            outer.flush()  # Expiring would discard changes to its objects.
        except AtomicityError as error:
            if str(error) == self._inbox.early_commit:
                # The hold's advice is to use service_session.
                raise AtomicityError(EARLY_COMMIT) from error
            raise
        finally:
            outer.expire_all()  # The service may have changed the rows that it has.

    def _new_session(self, outer: Session) -> Session:
        if self._factory is None:
            raise TypeError(
                "service_session needs a factory, because a default session would "
                "lack your filters and listeners. Pass your sessionmaker, as in "
                "`service_session(session, SessionLocal)`."
            )
        inner = cast("object", self._factory())
        if not isinstance(inner, Session) or inner is outer:
            raise TypeError(
                f"factory must return a new Session, got {inner!r}. Pass your "
                "sessionmaker or your scoped session."
            )
        if inner.in_transaction():
            raise TypeError(
                "factory must return a new Session, but this one has run a query. "
                "If your services already hold it, keep passing it, and follow "
                "docs/frameworks.md#after-an-earlier-query, which keeps any tenant. "
                "Otherwise, remove the query from the factory. A service shares the "
                "claim's connection, so select any tenant there."
            )
        return inner

    @contextmanager
    def _joined(
        self, inner: Session, outer: Session, connection: Connection
    ) -> Generator[None, None, None]:
        log = self._join(inner, outer, connection)
        required = self._requiring_state(inner, outer, log)
        try:
            with required, inner, self._redirected(outer, connection):
                yield
                log.check_commit()  # The service may have caught a refusal.
                self._commit(log)
                self._follow_ups.reject_leftovers(log)
                for session in self._sessions:
                    watch_detached(session)
        finally:
            self._follow_ups.close()
            self._end(outer, log)

    def _join(
        self, session: Session, outer: Session, connection: Connection
    ) -> WriteLog:
        """Move a new session into the transaction."""
        listened_to: Any = connection
        binds = Binds(session, outer, listened_to, self._inbox.bind)
        rebind(session, connection)
        session.join_transaction_mode = "create_savepoint"
        self._sessions.append(session)
        refuse_outer_commit(session, outer)
        log = watch_service(session, outer, listened_to)
        self._follow_ups.watch(session, outer, log)
        watch_merges(session)
        binds.enforce(partial(refuse, log))
        return log

    @contextmanager
    def _requiring_state(
        self, inner: Session, outer: Session, log: WriteLog
    ) -> Generator[None, None, None]:
        """Raise if `inner` lacks what the request has put on its own session."""
        state = RequestState(
            inner, self._requests(outer), self._given_factory, partial(refuse, log)
        )
        with state.required():
            yield

    def _requests(self, outer: Session) -> list[Request]:
        """Return the sessions that the service would use without an inbox."""
        return [Request(outer, is_scoped=outer is not self._caller)]

    def _redirected(
        self, outer: Session, connection: Connection
    ) -> AbstractContextManager[None]:
        """Make a scoped session refer to the service. See the subclass."""
        return nullcontext()

    def _commit(self, log: WriteLog) -> None:
        """Keep what the service left uncommitted."""
        if log.has_lost_write:
            raise AtomicityError(LOST_WRITE)
        for session in self._innermost_first():
            if session.in_transaction():
                # Once it is closed, its objects cannot load their attributes again.
                session.expire_on_commit = False
                session.commit()

    def _innermost_first(self) -> list[Session]:
        return self._sessions

    def _end(self, outer: Session, log: WriteLog) -> None:
        ended = (session for session in self._sessions)
        watch_commit(outer, log, *ended)


@contextmanager
def in_turn(
    outer: Session, service: AbstractContextManager[Session]
) -> Generator[Session, None, None]:
    """Enter `service`, after any service that is starting on `outer` at this time.

    A service starts with a flush of the outer session, and a second flush would raise.
    `asyncio.gather` can hide that error, and the hold does not see it. So a service
    that arrives during this flush waits until the earlier ones have ended. No other
    service waits, because the first one may be waiting for it.
    """
    shared = vars(outer)
    turn: Any = shared.get(_TURN)
    is_first = turn is None and bool(outer.new or outer.dirty or outer.deleted)
    if is_first:
        turn = shared[_TURN] = new_task_lock()
    try:
        with turn or nullcontext(), service as inner:
            if is_first:
                del shared[_TURN]
            yield inner
    finally:
        if is_first and shared.get(_TURN) is turn:  # The flush has failed.
            del shared[_TURN]
