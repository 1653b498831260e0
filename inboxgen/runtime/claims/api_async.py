"""What every package needs to know about its `api`. This is not derived."""

import asyncio
from collections.abc import AsyncGenerator
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from typing import TypeVar, cast

from sqlalchemy.ext.asyncio import AsyncSession

IS_ASYNC = True
# The start of the error for a session of another kind.
API_NEEDS = "`api: async` needs an"
new_task_lock = asyncio.Lock

_S = TypeVar("_S", bound=AsyncSession)


def as_context(session: _S) -> AbstractAsyncContextManager[_S]:
    """Return a faster equivalent of `async with session:`, unless it is a subclass."""
    if type(session) is AsyncSession:
        return _closed_afterwards(session)
    return cast("AbstractAsyncContextManager[_S]", session)


@asynccontextmanager
async def _closed_afterwards(session: _S) -> AsyncGenerator[_S, None]:
    try:
        yield session
    finally:
        # A shield starts a task, which only the release of a connection needs.
        close = session.close()
        await (asyncio.shield(close) if session.in_transaction() else close)
