"""Async session factories for tests that run each call in an event loop of its own."""

from functools import lru_cache
from threading import get_ident

from sqlalchemy import URL, NullPool
from sqlalchemy.ext.asyncio import AsyncEngine, AsyncSession, async_sessionmaker, create_async_engine


def async_sessions(url: URL) -> async_sessionmaker[AsyncSession]:
    """Return a factory on a shared engine, which keeps its compiled statements, but no connections."""
    return async_sessionmaker(_engine(url, get_ident()))


@lru_cache(maxsize=32)
def _engine(url: URL, _thread: int) -> AsyncEngine:
    """Each thread has its own, because the lock around an engine's first connection works in only one event loop."""
    return create_async_engine(url, poolclass=NullPool)
