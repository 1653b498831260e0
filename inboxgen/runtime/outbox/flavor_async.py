"""How the relay calls `send` and the database, with asyncio."""

from collections.abc import AsyncGenerator, Callable
from contextlib import AbstractContextManager, ExitStack, asynccontextmanager
from inspect import isawaitable

from sqlalchemy import Connection, Engine
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine, AsyncSession

from ..deliveries.cancellation import failing_if_cancelled_within
from ..sessions.flavor_async import run_to_end


async def complete(result: object) -> None:
    """Await the result, unless a plain function returned it."""
    if isawaitable(result):
        with failing_if_cancelled_within():
            await result


@asynccontextmanager
async def adapt_connection(
    manager: AbstractContextManager[Connection],
) -> AsyncGenerator[AsyncConnection, None]:
    """Enter and leave a sync context manager that connects with an async driver."""
    run_sync = AsyncSession().run_sync
    stack = ExitStack()
    connection = await run_sync(lambda _session: stack.enter_context(manager))
    try:
        yield AsyncConnection(AsyncEngine(connection.engine), connection)
    finally:
        await run_sync(lambda _session: stack.close())


def use_database(engine: Engine, function: Callable[[], None]) -> None:
    """Call a function that uses an async driver, in a thread without an event loop."""

    async def call() -> None:
        await AsyncSession().run_sync(lambda _session: function())

    async def find_engine() -> Engine:
        return engine

    run_to_end(call, find_engine)
