"""Raises if what should follow the real commit would come early, or never.

An `after_commit` listener takes a service's commit for a real one, so a retry repeats
its effect. Deferring the call is no remedy: by then, a rollback listener may have
cleared its queue, or the next commit replaced it, and its objects are detached. Only
the listener knows its work, so it must hand that to the outer session itself.
"""

import re
import sys
from collections import deque
from collections.abc import Iterator
from copy import copy
from functools import partial
from typing import Any

from sqlalchemy import event
from sqlalchemy.orm import Session

from .request_info import own_entries
from .write_log import WriteLog, refuse

OUTER = "inboxgen_outer"  # In a service's `info`, during its block. Users read it.
_MARK = "allowed_in_services"  # An attribute that users set on a listener.
_EARLY_LISTENER = (
    "the after_commit listener {name} would run at a service's commit, before anything "
    "is stored, and again in a retry. If it sends anything, make it hand that work to "
    f"session.info[{OUTER!r}] where that key exists, as docs/services.md shows. "
    "Then, or if it has no effect outside the session, write "
    f"`{{name}}.{_MARK} = True`."
)
_LEFT_OVER = (
    "a service has left items in info[{key!r}] of its own session, where the outer "
    "session's code cannot find them. At the end of the service_session block, take "
    "them out with `inner.info.pop({key!r}, [])`, and add them to the outer session's "
    "if they are events to send."
)
# The modules in which an inbox of any release defines listeners.
_OWN_MODULE = re.compile(
    r"inboxgen\.|.*\._(core|runtime)\.(callbacks|claims|guards|services)\."
)
_QUEUES = (list, set, deque)


class FollowUps:
    """Watches the sessions of one service."""

    def __init__(self) -> None:
        # For each session, its outer one, and the queues that its factory has given it.
        self._watched: dict[Session, tuple[Session, dict[object, object]]] = {}

    def watch(self, session: Session, outer: Session, log: WriteLog) -> None:
        """Add a session that has joined the transaction."""
        session.info[OUTER] = outer
        queues = {key: copy(queue) for key, queue in _queues(session).items()}
        self._watched[session] = outer, queues
        # The commit's own flush can register a listener too.
        for name in ("before_commit", "after_flush_postexec"):
            event.listen(session, name, partial(_reject_listeners, log))

    def reject_leftovers(self, log: WriteLog) -> None:
        """Raise if the service has queued something that no listener has taken."""
        for session, (outer, initial) in self._watched.items():
            for key, queue in _queues(session).items():
                if queue not in (initial.get(key), _queues(outer).get(key)):
                    refuse(log, _LEFT_OVER.format(key=key))

    def close(self) -> None:
        """Stop, at the end of the service."""
        for session in self._watched:
            session.info.pop(OUTER, None)


def outer_sessions(session: Session) -> Iterator[Session]:
    """Yield the sessions that enclose a running service's, the outermost last."""
    while OUTER in session.info:
        yield (session := session.info[OUTER])


def _queues(session: Session) -> dict[object, object]:
    entries = own_entries(session)
    return {key: one for key, one in entries.items() if type(one) in _QUEUES and one}


def _reject_listeners(log: WriteLog, session: Session, *_: object) -> None:
    dispatch: Any = session.dispatch
    for listener in dispatch.after_commit if OUTER in session.info else ():
        if not _may_run_early(listener):
            name = getattr(listener, "__qualname__", repr(listener))
            module = getattr(listener, "__module__", None)
            refuse(log, _EARLY_LISTENER.format(name=f"{module}.{name}"))


def _may_run_early(listener: object) -> bool:
    module = getattr(listener, "__module__", None) or ""
    # This listener only sends a signal.
    is_flasks = module == "flask_sqlalchemy.track_modifications"
    if is_flasks and not sys.modules[module].models_committed.receivers:
        return True
    return bool(getattr(listener, _MARK, False) or _OWN_MODULE.match(module))
