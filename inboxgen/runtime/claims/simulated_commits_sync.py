# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Marks a test's connection, on which the release of a savepoint counts as a commit."""

from collections.abc import Generator
from contextlib import contextmanager
from typing import Any, cast

from sqlalchemy import Connection

from .claim import SIMULATED_OPTION
from .inbox import Inbox
from .simulated_commit import SimulatedCommit


@contextmanager
def simulating_commits(
    inbox: Inbox, connection: Connection
) -> Generator[None, None, None]:
    """Mark the connection itself, so that every thread and task sees the mark."""
    if not isinstance(cast("object", connection), Connection):
        raise TypeError(
            "connection must be of type Connection, got "
            f"{type(connection).__name__}. Pass the connection whose transaction your "
            "fixture rolls back, such as `session.bind`."
        )
    if not connection.in_transaction():
        connection.begin()
    inbox.require_transaction(connection)
    previous = _mark(connection, SimulatedCommit)
    try:
        yield
    finally:
        _mark(connection, previous)


def _mark(connection: Connection, mark: object) -> object:
    """Return the previous mark."""
    previous = connection.get_execution_options().get(SIMULATED_OPTION, False)
    options: dict[str, Any] = {SIMULATED_OPTION: mark}
    connection.execution_options(**options)
    return previous
