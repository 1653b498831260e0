"""Completes a call of the application's `send`, without asyncio."""

from inspect import iscoroutine


def complete(result: object) -> None:
    """Raise TypeError for a coroutine, which has not sent anything."""
    if iscoroutine(result):
        result.close()
        raise TypeError(
            "`send` is async, but the spec has `api: sync`. Use a plain function."
        )
