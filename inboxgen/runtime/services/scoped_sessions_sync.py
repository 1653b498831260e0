# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Implements `service_session` for services that can use a scoped session."""

from collections.abc import Generator
from contextlib import closing, contextmanager
from functools import partial
from typing import Any

from sqlalchemy import URL, Connection
from sqlalchemy.exc import UnboundExecutionError
from sqlalchemy.orm import Session, scoped_session

from ..claims.current_session_sync import AnySession, Factory
from ..claims.errors import AtomicityError
from ..claims.inbox import Inbox
from ..sessions.scopes import is_thread_local
from .child_commits import ChildCommits
from .request_state import Request
from .savepoints import SharedSavepoints
from .scopes import Service
from .sessions_sync import ServiceSessions
from .write_log import WriteLog, check_close, watch_close

_OTHER_DATABASE = (
    "inside service_session, the scoped session changed to another database URL, whose "
    "commits could not be undone. Use that database outside the `with` statement."
)


class ScopedServiceSessions(ServiceSessions):
    """Also joins a session that follows remove(), or is in a nested Flask context."""

    def __init__(
        self, inbox: Inbox, session: AnySession, factory: Factory | None
    ) -> None:
        source: object = factory or session
        is_scoped = isinstance(source, scoped_session)
        self._scoped: Any = (factory or session) if is_scoped else None
        super().__init__(inbox, session, factory)
        self._savepoints = SharedSavepoints()
        self._factory_url: URL | None = None

    def _new_session(self, outer: Session) -> Session:
        if outer is not self._caller:
            watch_close(outer)
        if not self._scoped:
            return super()._new_session(outer)
        self._factory = self._scoped.session_factory
        first = super()._new_session(outer)
        self._factory_url = self._url_of(first)
        return first

    def _join(
        self, session: Session, outer: Session, connection: Connection
    ) -> WriteLog:
        if self._scoped:
            self._savepoints.follow(session)
        return super()._join(session, outer, connection)

    def _requests(self, outer: Session) -> list[Request]:
        requests = super()._requests(outer)
        if self._scoped and self._scoped.registry.has() and self._scoped() is not outer:
            requests.append(Request(self._scoped(), is_scoped=True))
        return requests

    @contextmanager
    def _redirected(
        self, outer: Session, connection: Connection
    ) -> Generator[None, None, None]:
        """Join the sessions that the scoped session creates, and then close them."""
        if not self._scoped:
            yield
            return
        children = ChildCommits(self._inbox.log)
        service = Service(
            self._scoped,
            self._sessions[0],
            outer=outer,
            connection=connection,
            join=partial(self._adopt, outer, connection),
            watch=children.watch,
            is_private=self._is_private(outer),
        )
        try:
            with closing(children), service.entered():
                yield
        finally:
            if len(self._sessions) > 1:
                # This includes the first, whose savepoint may be inside another's.
                for session in self._innermost_first():
                    session.close()
            for session in service.abandoned:
                session.close()

    def _is_private(self, outer: Session) -> bool:
        """Return whether other code in the service's scope may be unrelated to it."""
        if is_thread_local(self._scoped):
            return False
        return not (self._scoped.registry.has() and self._scoped() is outer)

    def _adopt(self, outer: Session, connection: Connection, session: Session) -> None:
        """Join a session to which the scoped session is about to refer."""
        if session in self._sessions or session.in_transaction():
            return  # The application is restoring one with `registry.set`.
        if self._url_of(session) not in (self._factory_url, connection.engine.url):
            raise AtomicityError(_OTHER_DATABASE)
        self._join(session, outer, connection)

    def _commit(self, log: WriteLog) -> None:
        self._savepoints.require_nothing_undone()
        for session in self._sessions:
            check_close(session, log)
        super()._commit(log)

    def _innermost_first(self) -> list[Session]:
        depth = self._savepoints.depth
        return sorted(self._sessions, key=lambda session: -depth(session))

    def _end(self, outer: Session, log: WriteLog) -> None:
        if self._savepoints.has_undone_work():
            log.has_lost_write = True  # The caller may catch the exception.
        super()._end(outer, log)

    def _url_of(self, session: Session) -> URL | None:
        try:
            return self._inbox.bind_of(session).engine.url
        except (UnboundExecutionError, AtomicityError):  # no bind for the inbox
            return None
