"""Keeps a sync claim from freezing its event loop.

A claim that waits blocks the loop, so no other task of that loop can commit. The
invariant: while another task has an open claim, a claim never waits for that task's
marker, and waits only a few seconds for any other lock. Two processes therefore cannot
wait for each other's markers forever. The application's own statements always get its
own timeout.

Claims are compared by URL, schema map, consumer and key. A claim therefore also raises
if another task has claimed the same key for a tenant that it selects by search_path.
"""

import asyncio
from collections.abc import Callable, Mapping
from contextlib import closing, suppress
from typing import Any, NamedTuple, cast
from weakref import WeakKeyDictionary, WeakValueDictionary, ref

from sqlalchemy import Connection, Engine, RootTransaction, Table, event, exc

from .classifier import Fault
from .hold import Hold, hold_of
from .hold_statements import COUNTED, UNSTREAMED

_MAX_WAIT_SECONDS = 5
_COPY_ON_LOOP = (
    "another copy of this message is in progress on this event loop, and waiting for "
    "it would freeze the loop. Roll back, and have this copy delivered again."
)
_LONG_WAIT = (
    "the claim's wait for a lock has kept another task of this event loop from "
    "committing. Roll back, and have this message delivered again. Await nothing "
    "between a sync claim and its commit."
)

# The task and the connection of each transaction that has a claim.
_Owners = WeakKeyDictionary[RootTransaction, tuple[ref[object], object]]
# An attribute of Engine, with each loop's owners. All inboxes of a process share it.
_OWNERS = "inboxgen_claims_by_loop"
if not hasattr(Engine, _OWNERS):
    setattr(Engine, _OWNERS, WeakKeyDictionary[object, _Owners]())
# The transaction that holds each marker.
_holders = WeakValueDictionary[object, RootTransaction]()


class _LockTimeout(NamedTuple):
    """The setting that limits a connection's wait for a lock."""

    query: str  # Selects a number.
    command: str  # Takes that number at `{}`.
    per_second: int = 1000
    unlimited: int | None = None
    is_transactional: bool = False  # Whether a rollback undoes the command.


_LOCK_TIMEOUTS = {
    "postgresql": _LockTimeout(
        "SELECT round(1000 * "
        "extract(epoch FROM current_setting('lock_timeout')::interval))",
        "SET LOCAL lock_timeout = {}",
        unlimited=0,
        is_transactional=True,
    ),
    "mysql": _LockTimeout(
        "SELECT @@innodb_lock_wait_timeout",
        "SET innodb_lock_wait_timeout = {}",
        per_second=1,
    ),
    "mssql": _LockTimeout("SELECT @@LOCK_TIMEOUT", "SET LOCK_TIMEOUT {}", unlimited=-1),
    "sqlite": _LockTimeout("PRAGMA busy_timeout", "PRAGMA busy_timeout = {}"),
}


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
    owners: _Owners = getattr(Engine, _OWNERS).setdefault(task.get_loop(), _Owners())
    # One task can claim for several tenants, and tests can share one connection.
    others = {
        other
        for other, (its_task, its_driver) in owners.items()
        if other.is_active and its_task() is not task and its_driver is not driver
    }
    if _holders.get(message) in others:
        connection.invalidate()  # This prevents a commit, and frees the pool.
        raise exc.TimeoutError(_COPY_ON_LOOP)  # `classify` calls this TRANSIENT.
    is_new = _ShortWait(connection).run(claim) if others else claim()
    if transaction := connection.get_transaction():
        owners[transaction] = (ref(task), driver)  # A duplicate can have locks too.
        if is_new:
            _holders[message] = transaction
    return is_new


class _ShortWait:
    """Shortens a connection's lock timeout for one claim."""

    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self._hold = cast("Hold", hold_of(connection))
        self._setting = _LOCK_TIMEOUTS[self._hold.database.names[0]]
        self._has_read = False
        self._users_timeout: int | None = None  # Only if it has to be restored.

    def run(self, claim: Callable[[], bool]) -> bool:
        """Call `claim`, and then restore the timeout or close the connection."""
        try:
            event.listen(self._connection, "before_cursor_execute", self._shorten)
            is_new = claim()
            self._restore()
        except BaseException as error:
            with suppress(Exception):  # It must not hide the claim's error.
                self._restore()
            fault = self._hold.inbox.classifier.diagnose(error)
            if fault is Fault.LOCK_WAIT and self._users_timeout is not None:
                raise exc.TimeoutError(_LONG_WAIT) from error
            raise
        return is_new

    def _shorten(self, connection: Connection, *arguments: Any) -> None:
        setting, context = self._setting, arguments[3]
        # The claim first sends any pending SAVEPOINT. A later rollback to that would
        # bring back a transactional setting that had been changed before it.
        is_claim = context and context.execution_options.get(COUNTED)
        if self._has_read or (setting.is_transactional and not is_claim):
            return
        self._has_read = True
        result = connection.exec_driver_sql(setting.query, None, UNSTREAMED)
        current = int(result.scalar_one())
        limit = _MAX_WAIT_SECONDS * setting.per_second
        if current > limit or current == setting.unlimited:
            self._users_timeout = current
            connection.exec_driver_sql(setting.command.format(limit), None, UNSTREAMED)

    def _restore(self) -> None:
        connection, setting = self._connection, self._setting
        if event.contains(connection, "before_cursor_execute", self._shorten):
            event.remove(connection, "before_cursor_execute", self._shorten)
        needs_rollback = setting.is_transactional and self._hold.failure
        if self._users_timeout is None or connection.invalidated or needs_rollback:
            return
        try:
            # After a failure, the hold would refuse a statement of SQLAlchemy's.
            with closing(connection.connection.cursor()) as cursor:
                cursor.execute(setting.command.format(self._users_timeout))
        except BaseException:
            connection.invalidate()
            raise
