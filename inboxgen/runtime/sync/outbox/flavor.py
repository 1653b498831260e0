"""Completes a call of the application's `send`, without asyncio."""

from inspect import iscoroutine


def complete(result: object) -> str | None:
    """Return an error for a coroutine, which has not sent anything."""
    if iscoroutine(result):
        result.close()
        return "`send` is async, but the spec has `api: sync`. Use a plain function."
    return None
