"""Completes a call of the application's `send`, with asyncio."""

from inspect import isawaitable

from ...deliveries.cancellation import failing_if_cancelled_within


async def complete(result: object) -> str | None:
    """Await the result, unless a plain function returned it. Neither is an error."""
    if isawaitable(result):
        with failing_if_cancelled_within():
            await result
    return None
