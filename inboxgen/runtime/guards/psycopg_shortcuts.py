"""Saves round trips on psycopg, so that a delivery needs no more than its handler.

The claim is sent together with BEGIN, and so is a flag that replaces the savepoint.
Each shortcut is taken only where the connection has what it needs.
"""

from collections.abc import Generator
from contextlib import closing, contextmanager
from functools import partial
from typing import Any

from sqlalchemy import Connection, Executable, text

from ..row_counts import writes_rows
from . import AtomicityError
from .guard import TRANSACTION_ENDED, Guard
from .psycopg_internals import (
    FLAG,
    SET_WITNESS,
    WITNESS,
    beginning_cursor,
    load_psycopg,
    missing_name,
)

PQTRANS_INTRANS = 2
_OPTION = "inbox_shortcuts"
_SET_WITNESS = text(SET_WITNESS)
_FIND_WITNESS = f"SELECT 1 WHERE current_setting('{WITNESS}', true) = 'on'"


def why_unavailable(connection: Connection, driver: Any) -> str | None:
    """Return why no shortcut can be taken, or None if the flag can be set."""
    if connection.dialect.driver != "psycopg":
        return f"the driver is {connection.dialect.driver}, not psycopg"
    if not connection.get_execution_options().get(_OPTION, True):
        return f"the execution option {_OPTION} is false"
    if name := missing_name():
        return f"this release of psycopg has no {name}"
    psycopg = load_psycopg()
    if not isinstance(driver, psycopg.Connection | psycopg.AsyncConnection):
        return "the connection has a custom class"
    if not isinstance(driver.cursor_factory, type):
        return "the connection has a custom cursor_factory"
    if driver.closed or driver.pgconn.pipeline_status:
        return "the connection is closed or already in a pipeline"
    return None


def why_no_pipeline(driver: Any) -> str | None:
    """Return why the claim needs a round trip of its own, or None if it does not."""
    psycopg = load_psycopg()
    if not psycopg.Pipeline.is_supported():
        return "libpq is older than version 14"
    # A tracer that works in one of these ways would miss the claim.
    if type(driver) not in (psycopg.Connection, psycopg.AsyncConnection):
        return "the connection has a custom class"
    if driver.cursor_factory not in (psycopg.Cursor, psycopg.AsyncCursor):
        return "the connection has a custom cursor_factory"
    execute = driver.cursor_factory.execute
    if hasattr(execute, "__wrapped__") or not execute.__module__.startswith("psycopg."):
        return "the cursor's execute() has been replaced"
    return None


def may_use_settings(guard: Guard) -> bool:
    """Return whether SET LOCAL may mark the transaction, instead of a savepoint."""
    connection = guard.connection
    # In a test's transaction, a setting would outlast the delivery.
    if guard.can_nest or connection.dialect.driver != "psycopg":
        return False
    return bool(connection.get_execution_options().get(_OPTION, True))


def are_available(guard: Guard) -> bool:
    """Return whether claim() and set_flag() may be called."""
    if not may_use_settings(guard):
        return False
    return why_unavailable(guard.connection, guard.driver_connection) is None


def claim(guard: Guard, statement: Executable) -> bool:
    """Begin and flag the transaction, and return whether the claim wrote its row."""
    if why_no_pipeline(guard.driver_connection) is None:
        with _beginning(guard, pipelined=True):
            return writes_rows(guard.connection, statement, guard.marker)
    set_flag(guard)
    return writes_rows(guard.connection, statement, guard.marker)


def set_flag(guard: Guard) -> None:
    """Flag the transaction if possible. This shares a round trip only with BEGIN."""
    driver = guard.driver_connection
    if driver.pgconn.parameter_status(FLAG) == b"off":
        with _beginning(guard, pipelined=why_no_pipeline(driver) is None):
            set_witness(guard.connection)


def set_witness(connection: Connection) -> None:
    """Mark a transaction without the flag. A savepoint would forbid SET TRANSACTION."""
    connection.execute(_SET_WITNESS)


def check_witness(connection: Connection) -> None:
    """Raise unless the transaction of set_witness() is intact."""
    if connection.exec_driver_sql(_FIND_WITNESS).first() is None:
        raise AtomicityError(TRANSACTION_ENDED)


@contextmanager
def _beginning(guard: Guard, *, pipelined: bool) -> Generator[None, None, None]:
    """Let SQLAlchemy execute the block's statement on our cursor."""
    driver = guard.driver_connection
    was_off = driver.pgconn.parameter_status(FLAG) == b"off"
    ordinary_cursor = driver.cursor_factory
    try:
        driver.cursor_factory = beginning_cursor(ordinary_cursor, pipelined)
        yield
    finally:
        driver.cursor_factory = ordinary_cursor
    # An old server or a proxy may not report the flag. Only the witness is left then.
    if was_off and driver.pgconn.parameter_status(FLAG) == b"on":
        guard.uses_savepoint = False
        guard.has_restarted = partial(
            _has_restarted, driver.pgconn, guard.dbapi_connection
        )


def _has_restarted(pgconn: Any, dbapi_connection: Any) -> bool:
    """Return whether the connection is in another transaction than the flagged one."""
    if pgconn.transaction_status != PQTRANS_INTRANS:
        return False  # the callers check the status themselves
    if pgconn.parameter_status(FLAG) == b"on":
        return False
    # The handler may only have changed that setting.
    with closing(dbapi_connection.cursor()) as cursor:
        cursor.execute(_FIND_WITNESS)
        return cursor.fetchone() is None
