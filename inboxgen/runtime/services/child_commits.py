"""Warns when a task that a service has started commits outside its transaction."""

from functools import cache
from logging import Logger
from typing import Any

from sqlalchemy import event
from sqlalchemy.orm import Session

_LOG_KEY = f"inboxgen_log_of_{__name__}"  # An attribute of a session.
_WARNING = (
    "a task or thread inside service_session has really committed, because it has its "
    "own scope of the scoped session. Its writes do not roll back with the marker, so "
    "a retry repeats them. Await the service directly: asyncio.gather starts tasks, "
    "and so does asyncio.wait_for before Python 3.12. This is logged once."
)


class ChildCommits:
    """Watches the sessions of a service's children, until the service ends."""

    def __init__(self, log: Logger) -> None:
        self._log = log
        self._sessions: set[Session] = set()

    def watch(self, child: Any) -> None:
        """Watch a sync or async session, unless an enclosing service has joined it."""
        session: Session = getattr(child, "sync_session", child)
        is_joined = session.join_transaction_mode == "create_savepoint"
        if not is_joined and session not in self._sessions:
            self._sessions.add(session)
            vars(session)[_LOG_KEY] = self._log
            # Another thread may be using it at the end, so the listener stays.
            event.listen(session, "after_commit", _after_commit)

    def close(self) -> None:
        """Stop. A task that outlives the service is meant to be independent."""
        for session in self._sessions.copy():
            vars(session).pop(_LOG_KEY, None)


def _after_commit(session: Session) -> None:
    log = vars(session).get(_LOG_KEY)
    if log and not session.in_nested_transaction():
        _warn_once(log)


@cache
def _warn_once(log: Logger) -> None:
    log.warning(_WARNING)
