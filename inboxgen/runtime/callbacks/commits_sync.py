# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Defers callbacks, and the commits of services, until the real COMMIT."""

from collections.abc import Callable
from contextlib import AbstractContextManager
from typing import Any

from sqlalchemy import Connection
from sqlalchemy.orm import Session

from ..claims.api_sync import IS_ASYNC
from ..inbox.definition import InboxDefinition
from ..services.scoped_sessions_sync import ScopedServiceSessions
from ..services.write_log import WriteLog
from ..sessions.factories_sync import (
    AnySession,
    Factory,
    as_scoped,
    current_session,
    unscoped,
)
from . import PENDING_KEY
from .callback import Callback
from .pending import add_callback, pending_callbacks


def register_callback(
    inbox: InboxDefinition, session: AnySession, function: Callable[[], object]
) -> None:
    """Implement `after_commit`."""
    current = current_session(session)
    callback = Callback(function, inbox.log, can_await=IS_ASYNC)
    add_callback(inbox, current, callback)


def open_service_session(
    inbox: InboxDefinition, session: AnySession, factory: Factory | None
) -> AbstractContextManager[Any]:
    """Implement `service_session`."""
    return _RuntimeServiceSessions.open(inbox, session, factory)


class _RuntimeServiceSessions(ScopedServiceSessions):
    """Adds callbacks and `app.sessions`."""

    def __init__(
        self, inbox: InboxDefinition, session: AnySession, factory: Factory | None
    ) -> None:
        if factory:
            factory = as_scoped(factory) or unscoped(factory)
        super().__init__(inbox, session, factory)
        self._definition = inbox

    def _is_private(self, outer: Session) -> bool:
        """Let plain threads and late tasks share the scope, as in a delivery."""
        return False

    def _join(
        self, session: Session, outer: Session, connection: Connection
    ) -> WriteLog:
        pending = pending_callbacks(self._definition, outer)
        pending.follow(session)
        return super()._join(session, outer, connection)

    def _end(self, outer: Session, log: WriteLog) -> None:
        super()._end(outer, log)
        for session in self._sessions:
            vars(session).pop(PENDING_KEY, None)
