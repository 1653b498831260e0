"""What differs from async code by more than its keywords. See aio/flavor.py."""

from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextvars import Context

from sqlalchemy import Connection
from sqlalchemy.orm import Session

IS_ASYNC = False


def core_connection(connection: Connection) -> Connection:
    """Return the connection that listeners see."""
    return connection


def needs_rollback(_session: Session) -> bool:
    """Always roll back, which costs nothing without a transaction."""
    return True


def run_like_a_handler(function: Callable[[], None]) -> None:
    """Run `function` in another thread, without the contexts of this one."""
    with ThreadPoolExecutor(max_workers=1) as pool:
        pool.submit(lambda: Context().run(function)).result()
