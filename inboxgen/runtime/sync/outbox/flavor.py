"""How the relay calls `send` and the database, without asyncio."""

from collections.abc import Callable
from inspect import iscoroutine

from sqlalchemy import Engine


def complete(result: object) -> None:
    """Raise TypeError for a coroutine, which has not sent anything."""
    if iscoroutine(result):
        result.close()
        raise TypeError(
            "`send` is async, but the spec has `api: sync`. Use a plain function."
        )


def use_database(_engine: Engine, function: Callable[[], None]) -> None:
    """Call the function. A sync driver needs no event loop."""
    function()
