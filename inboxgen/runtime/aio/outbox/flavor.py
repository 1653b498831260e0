"""How the relay calls `send` and the database, with asyncio."""

import asyncio
from collections.abc import Callable
from inspect import isawaitable

from sqlalchemy.ext.asyncio import AsyncSession

from ...deliveries.cancellation import failing_if_cancelled_within


async def complete(result: object) -> None:
    """Await the result, unless a plain function returned it."""
    if isawaitable(result):
        with failing_if_cancelled_within():
            await result


def use_database(function: Callable[[], None]) -> None:
    """Call a function that uses an async driver, in a thread without an event loop."""
    asyncio.run(AsyncSession().run_sync(lambda _session: function()))
