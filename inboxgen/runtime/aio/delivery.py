"""One delivery without the runtime: claim, run the handler, and commit both."""

from collections.abc import Awaitable, Callable

from sqlalchemy.ext.asyncio import AsyncSession, async_scoped_session

from ..claims.delivery import Delivery
from ..inbox import Inbox, Key
from .api import API_NEEDS, IS_ASYNC, as_context
from .current_session import reject_missing_scopes


async def consume(
    inbox: Inbox,
    sessions: Callable[[], AsyncSession],
    consumer: str,
    key: Key,
    handle: Callable[[AsyncSession], Awaitable[object]],
) -> bool:
    """Call `handle` in the marker's transaction. Return False for a duplicate."""
    inbox.check_key(key)
    session = _new_session(inbox, sessions)
    delivery = Delivery(inbox, session.sync_session)
    try:
        # Leaving this block commits, or rolls back after an exception.
        async with as_context(session), session.begin():
            is_new = await session.run_sync(delivery.claim, consumer, key)
            if is_new:
                others = delivery.other_sessions(consumer, key, is_async=IS_ASYNC)
                with others:
                    result = await handle(session)
                if others.have_uncommitted_writes():
                    await session.run_sync(others.reject)
                if result is not None:
                    raise TypeError(f"the handler must return None, got {result!r}")
            delivery.allow_commit()
    finally:
        delivery.close()
    if is_new:
        delivery.confirm_commit()
    return is_new


def _new_session(inbox: Inbox, sessions: object) -> AsyncSession:
    if issubclass(sessions.__class__, async_scoped_session):
        reject_missing_scopes(inbox)
    session = sessions() if callable(sessions) else None
    if not isinstance(session, AsyncSession):
        raise TypeError(
            f"{API_NEEDS} async_sessionmaker, got {sessions!r}. A function that "
            "returns a session works too."
        )
    return session
