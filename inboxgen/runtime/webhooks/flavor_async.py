"""What differs from flavor_sync.py by more than its keywords."""

import asyncio
from collections.abc import Awaitable, Callable


async def run_within(seconds: float, function: Callable[[], Awaitable[None]]) -> None:
    """Run `function`, and raise TimeoutError if it takes longer than `seconds`."""
    task = asyncio.ensure_future(function())
    try:
        # Do not wait for the cancellation, during which a driver may hang again.
        await asyncio.wait_for(asyncio.shield(task), seconds)
    finally:
        task.cancel()
