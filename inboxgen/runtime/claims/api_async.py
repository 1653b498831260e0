"""The names that depend on the spec's `api`. api_sync.py is not derived from this."""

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
    """Return a faster equivalent of `async with session:`.

    A subclass of AsyncSession is returned as it is.
    """
    if type(session) is AsyncSession:
        return _closed_afterwards(session)
    return cast("AbstractAsyncContextManager[_S]", session)


@asynccontextmanager
async def _closed_afterwards(session: _S) -> AsyncGenerator[_S, None]:
    try:
        yield session
    finally:
        # AsyncSession always shields close() from cancellation, which costs a task.
        # That is needed only if the session has a connection to release.
        close = session.close()
        await (asyncio.shield(close) if session.in_transaction() else close)
