"""Keeps a sync claim from waiting for another task of its own event loop.

The wait would block the loop, so that task could never commit or roll back.
"""

import asyncio
from collections.abc import Callable, Mapping
from typing import Any
from weakref import WeakKeyDictionary, WeakValueDictionary, ref

from sqlalchemy import Connection, RootTransaction, Table, exc

_COPY_ON_LOOP = (
    "another copy of this message is in progress on this event loop, and waiting for "
    "it would freeze the loop. Roll back, and have this copy delivered again."
)

# The transaction that holds each marker, and that transaction's task and connection.
_holders = WeakValueDictionary[object, RootTransaction]()
_owners = WeakKeyDictionary[RootTransaction, tuple[ref[object], object]]()


def blocked_task(connection: Connection) -> asyncio.Task[Any] | None:
    """Return the running task, if a statement on `connection` blocks its event loop."""
    try:
        return None if connection.dialect.is_async else asyncio.current_task()
    except RuntimeError:  # This thread has no event loop.
        return None


def claim_without_freezing(
    connection: Connection,
    table: Table,
    marker: Mapping[str, object],
    claim: Callable[[], bool],
) -> bool:
    """Call `claim`, unless it would wait for another task of this event loop."""
    task = blocked_task(connection)
    if task is None:
        return claim()
    is_unnamed = connection.engine.url.database in (None, "", ":memory:")
    if connection.dialect.name == "sqlite" and is_unnamed:
        return claim()  # In-memory databases are separate, despite one URL.
    place = (connection.engine.url, connection.schema_for_object(table), table)
    message = (task.get_loop(), place, *marker.items())
    driver = connection.connection.dbapi_connection
    if (holder := _holders.get(message)) and holder.is_active:
        other_task, other_driver = _owners[holder]
        # One task can claim for several tenants, and tests can share one connection.
        if other_task() is not task and other_driver is not driver:
            connection.invalidate()  # This prevents a commit, and frees the pool.
            raise exc.TimeoutError(_COPY_ON_LOOP)  # `classify` calls this TRANSIENT.
    is_new = claim()
    if is_new and (transaction := connection.get_transaction()):
        _holders[message] = transaction
        _owners[transaction] = (ref(task), driver)
    return is_new
