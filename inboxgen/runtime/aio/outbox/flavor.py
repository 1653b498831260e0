"""Completes a call of the application's `send`, with asyncio."""

from inspect import isawaitable

from ...deliveries.cancellation import failing_if_cancelled_within


async def complete(result: object) -> None:
    """Await the result, unless a plain function returned it."""
    if isawaitable(result):
        with failing_if_cancelled_within():
            await result
