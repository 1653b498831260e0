"""One delivery without the runtime, whose sessions can come from a scoped session."""

from collections.abc import Awaitable, Callable

from sqlalchemy.ext.asyncio import AsyncSession, async_scoped_session

from ..claims import delivery_async as delivery
from ..claims.inbox import Inbox, Key
from .redirection_async import redirected
from .scopes import Redirection, is_thread_local


async def consume(
    inbox: Inbox,
    sessions: AsyncSession | Callable[[], AsyncSession],
    consumer: str,
    key: Key,
    handle: Callable[[AsyncSession], Awaitable[object]],
) -> bool:
    """Like `delivery.consume`, but never with the session of a concurrent delivery."""
    if not _can_share_scope(sessions):
        return await delivery.consume(inbox, sessions, consumer, key, handle)
    redirection = Redirection(sessions, is_whole_delivery=True)
    redirection.isolate_late_tasks()
    async with redirected(redirection):
        return await delivery.consume(inbox, sessions, consumer, key, handle)


def _can_share_scope(sessions: object) -> bool:
    is_scoped = isinstance(sessions, async_scoped_session)
    return is_scoped and not is_thread_local(sessions)
