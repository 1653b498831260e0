"""What differs from sync code by more than its keywords. See flavor_sync.py."""

import asyncio
from collections.abc import Awaitable, Callable

from sqlalchemy import Engine
from sqlalchemy.ext.asyncio import AsyncEngine


def as_engine(engine: Engine) -> AsyncEngine:
    """Return the engine in the form that can be disposed of here."""
    return AsyncEngine(engine)


async def run_twice_at_once(function: Callable[[], Awaitable[None]]) -> None:
    """Call `function` in two tasks, and wait for both."""
    await asyncio.gather(function(), function())
