"""How the relay calls `send` and the database, with asyncio."""

from collections.abc import Callable
from inspect import isawaitable

from sqlalchemy import Engine
from sqlalchemy.ext.asyncio import AsyncSession

from ...deliveries.cancellation import failing_if_cancelled_within
from ..flavor import run_to_end


async def complete(result: object) -> None:
    """Await the result, unless a plain function returned it."""
    if isawaitable(result):
        with failing_if_cancelled_within():
            await result


def use_database(engine: Engine, function: Callable[[], None]) -> None:
    """Call a function that uses an async driver, in a thread without an event loop."""

    async def call() -> None:
        await AsyncSession().run_sync(lambda _session: function())

    async def find_engine() -> Engine:
        return engine

    run_to_end(call, find_engine)
