"""What differs from sync code by more than its keywords. See flavor_sync.py."""

import asyncio
import sys
from collections.abc import Awaitable, Callable
from typing import TypeVar

from sqlalchemy import Connection, Engine
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncSession

from ..claims.api_async import IS_ASYNC as IS_ASYNC
from ..support.text import error_text

_IS_WINDOWS = sys.platform == "win32"

_T = TypeVar("_T")
FindEngine = Callable[[], Awaitable[Engine | None]]


def core_connection(connection: AsyncConnection) -> Connection:
    """Return the connection that listeners see."""
    assert connection.sync_connection is not None  # set when a connection starts
    return connection.sync_connection


def needs_rollback(session: AsyncSession) -> bool:
    """Skip a rollback that does nothing, because even that would start a greenlet."""
    return session.in_transaction()


async def run_like_a_handler(function: Callable[[], Awaitable[None]]) -> None:
    """Run `function` in this task, whose context the handlers' tasks inherit."""
    await function()


def run_to_end(function: Callable[[], Awaitable[_T]], find_engine: FindEngine) -> _T:
    """Run `function` on a new event loop that the engine's driver can use."""

    async def call() -> _T:
        return await function()

    # The search may import the application, so keep its loop if possible.
    with asyncio.Runner() as runner:
        if not runner.run(needs_selector_loop(find_engine)):
            return runner.run(call())
    with asyncio.Runner(loop_factory=asyncio.SelectorEventLoop) as runner:
        return runner.run(call())


async def needs_selector_loop(find_engine: FindEngine) -> bool:
    """Return whether this is psycopg on Windows, where it rejects the default loop.

    Other drivers keep that loop, because only it can start subprocesses there.
    """
    if not _IS_WINDOWS:
        return False
    try:
        engine = await find_engine()
    except Exception as error:
        # The application's context or session factory has tried to connect.
        if "ProactorEventLoop" in error_text(error):
            return True
        raise
    return engine is not None and engine.driver == "psycopg"
