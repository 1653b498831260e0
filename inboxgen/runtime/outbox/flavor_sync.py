"""How the relay calls `send` and the database, without asyncio."""

from collections.abc import Callable
from contextlib import AbstractContextManager
from inspect import iscoroutine

from sqlalchemy import Connection, Engine


def complete(result: object) -> None:
    """Raise TypeError for a coroutine, which has not sent anything."""
    if iscoroutine(result):
        result.close()
        raise TypeError(
            "`send` is async, but the spec has `api: sync`. Use a plain function."
        )


def adapt_connection(
    manager: AbstractContextManager[Connection],
) -> AbstractContextManager[Connection]:
    """Return the context manager, which sync code can use as it is."""
    return manager


def use_database(_engine: Engine, function: Callable[[], None]) -> None:
    """Call the function. A sync driver needs no event loop."""
    function()
