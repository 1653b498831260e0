"""Resolves the session that the application passes to a function of the inbox."""

from collections.abc import Callable
from typing import Any, cast

from sqlalchemy.ext.asyncio import AsyncSession, async_scoped_session

from .api_async import API_NEEDS

AnySession = AsyncSession | async_scoped_session[Any]
Factory = Callable[[], AsyncSession]


def current_session(session: AnySession) -> AsyncSession:
    """Return `session`, or the one that a scoped session refers to."""
    current = session() if isinstance(session, async_scoped_session) else session
    if not isinstance(cast("object", current), AsyncSession):
        found = type(session).__name__
        raise TypeError(f"{API_NEEDS} AsyncSession, got {found}")
    return current
