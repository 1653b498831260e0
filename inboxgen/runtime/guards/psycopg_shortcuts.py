"""Saves round trips on psycopg, so that a delivery needs no more than its handler.

BEGIN and the claim are sent together. Wherever that is not known to be safe, the claim
is executed like any other statement, which costs one more round trip.
"""

from functools import lru_cache
from typing import Any

import sqlalchemy as sa

from ..text import describe
from . import private_api
from .guard import Guard


def why_unavailable(connection: sa.Connection) -> str | None:
    """Return why claim() and roll_back() must not be used, or None if they can be."""
    if connection.dialect.driver != "psycopg":
        return f"the driver is {connection.dialect.driver}, not psycopg"
    psycopg = private_api.load_psycopg()
    if not private_api.is_tested("psycopg", psycopg.__version__):
        return f"this package was not tested with psycopg {psycopg.__version__}"
    if not _has_pipeline_mode():
        return "libpq is older than version 14"
    driver: Any = connection.connection.driver_connection
    # A tracer or a failover wrapper may rely on how psycopg begins a transaction.
    if type(driver) not in (psycopg.Connection, psycopg.AsyncConnection):
        return "the connection has a custom class"
    if driver.cursor_factory not in (psycopg.Cursor, psycopg.AsyncCursor):
        return "the connection has a custom cursor_factory"
    return None


@lru_cache(maxsize=1)
def _has_pipeline_mode() -> bool:
    return bool(private_api.load_psycopg().Pipeline.is_supported())


def claim(guard: Guard, statement: sa.Insert | sa.Update) -> int:
    """Begin the transaction and execute the claim. Return its row count."""
    connection = guard.connection
    driver: Any = connection.connection.driver_connection
    ordinary_cursor = driver.cursor_factory
    driver.cursor_factory = private_api.pipelining_cursor(ordinary_cursor)
    try:
        if sql := _sql_to_execute_directly(guard, statement):
            return _execute_directly(guard, sql)
        return connection.execute(statement, guard.marker).rowcount
    finally:
        driver.cursor_factory = ordinary_cursor


def _sql_to_execute_directly(
    guard: Guard, statement: sa.Insert | sa.Update
) -> str | None:
    """Return the claim's SQL if SQLAlchemy's execution would add only CPU time."""
    connection = guard.connection
    if (
        statement is guard.backend.claim
        # Otherwise, the guards' listeners must check what happened before the claim.
        and not guard.has_begun
        and private_api.is_tested("sqlalchemy", sa.__version__)
        and not private_api.is_observed(connection)
    ):
        return _plain_sql(guard.backend.claim, connection.dialect, *guard.marker)
    return None


@lru_cache(maxsize=32)
def _plain_sql(claim: sa.Insert, dialect: sa.Dialect, *columns: str) -> str | None:
    """Return the claim's SQL, unless SQLAlchemy must convert or add a parameter."""
    compiled: Any = claim.compile(dialect=dialect, column_keys=list(columns))
    if compiled.positional or compiled.params.keys() != set(columns):
        return None
    for name in columns:
        is_renamed = not name.isidentifier()  # SQLAlchemy may escape such a name
        column_type = claim.table.c[name].type.dialect_impl(dialect)
        if is_renamed or column_type.bind_processor(dialect):
            return None
    return str(compiled)


def _execute_directly(guard: Guard, sql: str) -> int:
    """Execute the claim, and update the guard as its listeners would."""
    connection = guard.connection
    cursor = None
    guard.unfinished += 1
    try:
        cursor = guard.dbapi_connection.cursor()
        connection.dialect.do_execute(cursor, sql, guard.marker)
        row_count: int = cursor.rowcount
        cursor.close()
    except BaseException as error:
        private_api.raise_like_execute(connection, error, sql, guard.marker, cursor)
    guard.unfinished -= 1
    guard.has_begun = True
    guard.database.after_begin(guard, cursor)
    return row_count


def roll_back(guard: Guard, connection: sa.Connection) -> None:
    """Roll back a transaction in which nothing failed, and keep prepared statements.

    psycopg's rollback() deallocates them all, in case the transaction changed a table.
    The session still calls that afterwards, but it then sends nothing.
    """
    driver: Any = connection.connection.driver_connection
    try:
        private_api.send_rollback(guard.dbapi_connection, driver)
    except BaseException as error:
        connection.invalidate(error)  # the reply may be unread
        if not isinstance(error, private_api.load_psycopg().Error):
            raise
        guard.inbox.log.warning("rollback failed: %s", describe(error))
