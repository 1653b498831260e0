"""Lets services that start together take turns, where all but one would fail.

A service starts with a flush of the outer session, and a second flush would raise.
`asyncio.gather` can hide that error, and the hold does not see it. So a service that
arrives during this flush waits until the earlier ones have ended. No other service
waits, because the first one may be waiting for it.
"""

from collections.abc import AsyncGenerator
from contextlib import AbstractAsyncContextManager, asynccontextmanager, nullcontext
from typing import Any

from sqlalchemy.ext.asyncio import AsyncSession

from ..claims.api_async import new_task_lock

_TURN = "inboxgen_service_turn"  # On the outer session, during that flush.


@asynccontextmanager
async def in_turn(
    outer: AsyncSession, service: AbstractAsyncContextManager[AsyncSession]
) -> AsyncGenerator[AsyncSession, None]:
    """Enter `service`, which is about to start on `outer`."""
    shared = vars(outer.sync_session)
    turn: Any = shared.get(_TURN)
    is_first = turn is None and bool(outer.new or outer.dirty or outer.deleted)
    if is_first:
        turn = shared[_TURN] = new_task_lock()
    try:
        async with turn or nullcontext(), service as inner:
            if is_first:
                del shared[_TURN]
            yield inner
    finally:
        if is_first and shared.get(_TURN) is turn:  # The flush has failed.
            del shared[_TURN]
