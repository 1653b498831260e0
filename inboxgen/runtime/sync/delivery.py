# Derived from the module of the same name in inboxgen's runtime/aio/. Do not edit.
"""One delivery without the runtime: claim, run the handler, and commit both."""

from collections.abc import Callable

from sqlalchemy.orm import Session, scoped_session

from ..claims.delivery import Delivery
from ..inbox import Inbox, Key
from .api import API_NEEDS, IS_ASYNC, as_context
from .current_session import reject_missing_scopes


def consume(
    inbox: Inbox,
    sessions: Callable[[], Session],
    consumer: str,
    key: Key,
    handle: Callable[[Session], object],
) -> bool:
    """Call `handle` in the marker's transaction. Return False for a duplicate."""
    inbox.check_key(key)
    session = _new_session(inbox, sessions)
    delivery = Delivery(inbox, session)
    try:
        # Leaving this block commits, or rolls back after an exception.
        with as_context(session), session.begin():
            is_new = delivery.claim(session, consumer, key)
            if is_new:
                others = delivery.other_sessions(consumer, key, is_async=IS_ASYNC)
                with others:
                    result = handle(session)
                if others.have_uncommitted_writes():
                    others.reject(session)
                if result is not None:
                    raise TypeError(f"the handler must return None, got {result!r}")
            delivery.allow_commit()
    finally:
        delivery.close()
    if is_new:
        delivery.confirm_commit()
    return is_new


def _new_session(inbox: Inbox, sessions: object) -> Session:
    if issubclass(sessions.__class__, scoped_session):
        reject_missing_scopes(inbox)
    session = sessions() if callable(sessions) else None
    if not isinstance(session, Session):
        raise TypeError(
            f"{API_NEEDS} sessionmaker, got {sessions!r}. A function that "
            "returns a session works too."
        )
    return session
