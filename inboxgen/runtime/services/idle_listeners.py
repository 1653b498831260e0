"""Accepts an `after_begin` listener that misses the tenant, and then does nothing.

Such a listener has selected the tenant for the outer transaction, whose connection the
service shares. One that reacts to the miss, as by selecting a default, is not accepted.
"""

from collections.abc import Generator, Mapping
from contextlib import contextmanager
from contextvars import copy_context
from typing import Any

from sqlalchemy import Connection, event
from sqlalchemy.orm import Session

from .request_info import WatchedInfo, own_entries


@contextmanager
def accepting_idle_listeners(
    session: Session, info: WatchedInfo, connection: Connection
) -> Generator[None, None, None]:
    """Forget each miss that has changed nothing since the session's SAVEPOINT."""
    before_miss: object = None

    def after_statement(*_: object) -> None:
        nonlocal before_miss
        before_miss = None if info.missed else _state(session, connection)

    def after_begin(*_: object) -> None:  # It follows the application's listeners.
        if info.missed and before_miss == _state(session, connection):
            info.missed.clear()

    event.listen(connection, "after_cursor_execute", after_statement)
    event.listen(session, "after_begin", after_begin)
    try:
        yield
    finally:
        event.remove(connection, "after_cursor_execute", after_statement)
        event.remove(session, "after_begin", after_begin)


def _state(session: Session, connection: Connection) -> object:
    """Identify what a listener could change to pass a tenant on."""
    places: list[Mapping[Any, Any]] = [
        connection.get_execution_options(),
        connection.info,
        own_entries(session),
        vars(session),
        copy_context(),
    ]
    return [{key: id(value) for key, value in place.items()} for place in places]
