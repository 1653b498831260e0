# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Resolves the session that the application passes to a function of the inbox."""

from collections.abc import Callable
from typing import Any, cast

from sqlalchemy.orm import Session, scoped_session

from .api_sync import API_NEEDS

AnySession = Session | scoped_session[Any]
Factory = Callable[[], Session]


def current_session(session: AnySession) -> Session:
    """Return `session`, or the one that a scoped session refers to."""
    current = session() if isinstance(session, scoped_session) else session
    if not isinstance(cast("object", current), Session):
        found = type(session).__name__
        raise TypeError(f"{API_NEEDS} Session, got {found}")
    return current
