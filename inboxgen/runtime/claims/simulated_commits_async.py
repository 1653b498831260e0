"""Marks a test's connection, on which the release of a savepoint counts as a commit."""

from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from typing import Any, cast

from sqlalchemy import Connection
from sqlalchemy.ext.asyncio import AsyncConnection

from .claim import SIMULATED_OPTION
from .inbox import Inbox
from .simulated_commit import SimulatedCommit


@asynccontextmanager
async def simulating_commits(
    inbox: Inbox, connection: AsyncConnection
) -> AsyncGenerator[None, None]:
    """Mark the connection itself, so that every thread and task sees the mark."""
    if not isinstance(cast("object", connection), AsyncConnection):
        raise TypeError(
            "connection must be of type AsyncConnection, got "
            f"{type(connection).__name__}. Pass the connection whose transaction your "
            "fixture rolls back, such as `session.bind`."
        )
    if not connection.in_transaction():
        await connection.begin()
    await connection.run_sync(inbox.require_transaction)
    previous = await connection.run_sync(_mark, SimulatedCommit)
    try:
        yield
    finally:
        await connection.run_sync(_mark, previous)


def _mark(connection: Connection, mark: object) -> object:
    """Return the previous mark."""
    previous = connection.get_execution_options().get(SIMULATED_OPTION, False)
    options: dict[str, Any] = {SIMULATED_OPTION: mark}
    connection.execution_options(**options)
    return previous
