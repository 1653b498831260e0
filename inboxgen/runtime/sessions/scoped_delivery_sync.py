# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""One delivery without the runtime, whose sessions can come from a scoped session."""

from collections.abc import Callable

from sqlalchemy.orm import Session, scoped_session

from ..claims import delivery_sync as delivery
from ..claims.inbox import Inbox, Key
from .redirection_sync import redirected
from .scopes import Redirection, is_thread_local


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
