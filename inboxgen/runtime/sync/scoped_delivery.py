# Derived from the module of the same name in inboxgen's runtime/aio/. Do not edit.
"""One delivery without the runtime, whose sessions can come from a scoped session."""

from collections.abc import Callable

from sqlalchemy.orm import Session, scoped_session

from ..core.inbox import Inbox, Key
from ..support.scopes import Redirection, is_thread_local
from . import delivery
from .scopes import redirected


def consume(
    inbox: Inbox,
    sessions: Session | Callable[[], Session],
    consumer: str,
    key: Key,
    handle: Callable[[Session], object],
) -> bool:
    """Like `delivery.consume`, but never with the session of a concurrent delivery."""
    if not _can_share_scope(sessions):
        return delivery.consume(inbox, sessions, consumer, key, handle)
    redirection = Redirection(sessions, is_whole_delivery=True)
    redirection.isolate_late_tasks()
    with redirected(redirection):
        return delivery.consume(inbox, sessions, consumer, key, handle)


def _can_share_scope(sessions: object) -> bool:
    is_scoped = isinstance(sessions, scoped_session)
    return is_scoped and not is_thread_local(sessions)
