"""Raises if what should follow the real commit would come early, or never.

An `after_commit` listener takes a service's commit for a real one, so a retry repeats
its effect. Deferring the call is no remedy: by then, a rollback listener may have
cleared its queue, or the next commit replaced it, and its objects are detached. Only
the listener knows its work, so it must hand that to the outer session itself.
"""

import sys
from collections import deque
from collections.abc import Iterator
from copy import copy
from functools import partial

from sqlalchemy import event
from sqlalchemy.orm import Session

from .listeners import application_listeners, function_of, is_managed_by_zope, module_of
from .request_info import own_entries
from .write_log import WriteLog, refuse

OUTER = "inboxgen_outer"  # In a service's `info`, during its block. Users read it.
_MARK = "allowed_in_services"  # An attribute that users set on a listener.
_EARLY_LISTENER = (
    "the after_commit listener {name} would run at a service's commit, before anything "
    "is stored, and again in a retry. If it sends anything, make it hand that work to "
    f"session.info[{OUTER!r}] where that key exists, as "
    "docs/existing-code.md#code-that-commits shows. "
    "Then, or if it has no effect outside the session, write "
    f"`{{name}}.{_MARK} = True`."
)
_LEFT_OVER = (
    "a service has left items in info[{key!r}] of its own session, where the outer "
    "session's code cannot find them. At the end of the service_session block, take "
    "them out with `inner.info.pop({key!r}, [])`, and add them to the outer session's "
    "if they are events to send."
)
_NO_LISTENER = (
    "a service's listener has handed events to the outer session, which has no "
    "after_commit listener to send them. Create that session with the same factory."
)
_ZOPE = (
    "the service's session is registered with zope.sqlalchemy, whose commit and abort "
    "would end the message's whole transaction. Pass service_session a sessionmaker "
    "that is not registered, and have the service commit its session."
)
_QUEUES = (list, set, deque)


class FollowUps:
    """Watches the sessions of one service."""

    def __init__(self) -> None:
        # For each session, its outer one, and the queues that its factory has given it.
        self._watched: dict[Session, tuple[Session, dict[object, object]]] = {}
        # Those of an outer session without a listener, before a service's commit.
        self._outer_queues: dict[object, object] | None = None
        self._has_unsent_events = False

    def watch(self, session: Session, outer: Session, log: WriteLog) -> None:
        """Add a session that has joined the transaction."""
        if is_managed_by_zope(session):
            refuse(log, _ZOPE)
        session.info[OUTER] = outer
        self._watched[session] = outer, _queues(session)
        # The commit's own flush can register a listener too.
        for name in ("before_commit", "after_flush_postexec"):
            event.listen(session, name, partial(self._check_listeners, log))

    def reject_leftovers(self, log: WriteLog) -> None:
        """Raise if the service has queued something that no listener has taken."""
        if self._has_unsent_events:
            refuse(log, _NO_LISTENER)
        for session, (outer, initial) in self._watched.items():
            for key, queue in _queues(session).items():
                if queue not in (initial.get(key), _queues(outer).get(key)):
                    refuse(log, _LEFT_OVER.format(key=key))

    def close(self) -> None:
        """Stop, at the end of the service."""
        for session in self._watched:
            session.info.pop(OUTER, None)

    def _check_listeners(self, log: WriteLog, session: Session, *_: object) -> None:
        outer = session.info.get(OUTER)
        listeners = application_listeners(session, "after_commit") if outer else []
        for listener in listeners:
            _require_mark(log, listener)
        self._outer_queues = None
        if outer and listeners and not application_listeners(outer, "after_commit"):
            self._outer_queues = _queues(outer)
            event.listen(session, "after_commit", self._after_listeners)

    def _after_listeners(self, session: Session) -> None:
        outer = session.info.get(OUTER)
        if outer and self._outer_queues not in (None, _queues(outer)):
            self._has_unsent_events = True


def outer_sessions(session: Session) -> Iterator[Session]:
    """Yield the sessions that enclose a running service's, the outermost last."""
    while OUTER in session.info:
        yield (session := session.info[OUTER])


def _queues(session: Session) -> dict[object, object]:
    """Copy each entry of `info` that can be a queue, unless it is empty."""
    entries = own_entries(session)
    return {
        key: copy(one) for key, one in entries.items() if type(one) in _QUEUES and one
    }


def _require_mark(log: WriteLog, listener: object) -> None:
    function, module = function_of(listener), module_of(listener)
    if not (getattr(function, _MARK, False) or _has_no_receiver(module)):
        name = getattr(function, "__qualname__", type(function).__qualname__)
        refuse(log, _EARLY_LISTENER.format(name=f"{module}.{name}"))


def _has_no_receiver(module: str) -> bool:
    """Recognize Flask-SQLAlchemy's listener, while nothing receives its signal."""
    is_flasks = module == "flask_sqlalchemy.track_modifications"
    return is_flasks and not sys.modules[module].models_committed.receivers
