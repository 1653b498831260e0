"""One delivery without the runtime: claim, run the handler, and commit both."""

from collections.abc import AsyncGenerator, Awaitable, Callable
from contextlib import AbstractAsyncContextManager, asynccontextmanager, nullcontext

from sqlalchemy.ext.asyncio import AsyncSession, async_scoped_session

from .api_async import API_NEEDS, IS_ASYNC, as_context
from .consume import Delivery
from .inbox import Inbox, Key


async def consume(
    inbox: Inbox,
    sessions: AsyncSession | Callable[[], AsyncSession],
    consumer: str,
    key: Key,
    handle: Callable[[AsyncSession], Awaitable[object]],
) -> bool:
    """Call `handle` in the marker's transaction. Return False for a duplicate."""
    inbox.check_key(key)
    session, is_given = _session_of(inbox, sessions)
    delivery = Delivery(inbox, session.sync_session, is_given=is_given)
    closing: AbstractAsyncContextManager[object]
    block: AbstractAsyncContextManager[object]
    if is_given:
        closing, block = nullcontext(), _begin_or_continue(session, delivery)
    else:
        closing, block = as_context(session), session.begin()
    try:
        # Leaving this block commits, or rolls back after an exception.
        async with closing, block:
            hold = await session.run_sync(delivery.connect)
            with hold.work():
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
    except BaseException as error:
        delivery.explain(error)
        raise
    finally:
        delivery.stop_simulating()
    delivery.confirm_commit()
    return is_new


@asynccontextmanager
async def _begin_or_continue(
    session: AsyncSession, delivery: Delivery
) -> AsyncGenerator[None, None]:
    """Act like `session.begin()`, but continue a transaction that is already open."""
    await session.run_sync(delivery.enter)
    try:
        yield
    except BaseException as error:
        await session.run_sync(delivery.exit, error)
        raise
    await session.run_sync(delivery.exit, None)


def _session_of(inbox: Inbox, sessions: object) -> tuple[AsyncSession, bool]:
    """Return the session, and whether it is the application's own."""
    if isinstance(sessions, AsyncSession):
        return sessions, True
    if is_scoped := issubclass(sessions.__class__, async_scoped_session):
        inbox.require_scopes()
    session = sessions() if callable(sessions) else None
    if not isinstance(session, AsyncSession):
        raise TypeError(
            f"{API_NEEDS} async_sessionmaker, got {sessions!r}. A session, or a "
            "function that returns a new one, works too."
        )
    return session, is_scoped
