"""What differs from async code by more than its keywords. See flavor_async.py."""

from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextvars import Context
from typing import TypeVar

from sqlalchemy import Connection, Engine
from sqlalchemy.orm import Session

from ..claims.api_sync import IS_ASYNC as IS_ASYNC
from ..support.imports import is_importing

_T = TypeVar("_T")
FindEngine = Callable[[], Engine | None]


def core_connection(connection: Connection) -> Connection:
    """Return the connection that listeners see."""
    return connection


def needs_rollback(_session: Session) -> bool:
    """Always roll back, which costs nothing without a transaction."""
    return True


def run_like_a_handler(function: Callable[[], None]) -> None:
    """Run `function` in another thread, without the contexts of this one."""
    if is_importing():  # That thread could wait forever for a module of this one.
        Context().run(function)
        return
    with ThreadPoolExecutor(max_workers=1) as pool:
        pool.submit(lambda: Context().run(function)).result()


def run_to_end(function: Callable[[], _T], _find_engine: FindEngine) -> _T:
    """Call `function`, which needs no event loop."""
    return function()
