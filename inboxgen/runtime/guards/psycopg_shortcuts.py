"""Saves round trips on psycopg, so that a delivery needs no more than its handler.

BEGIN and the claim are sent together. Wherever that is not known to be safe, the claim
is executed like any other statement, which costs one more round trip.
"""

from functools import lru_cache
from typing import Any

import sqlalchemy as sa

from . import private_api
from .guard import Guard


def why_unavailable(dialect: sa.Dialect, driver: Any) -> str | None:
    """Return why claim() must not be used, or None if it can be."""
    if dialect.driver != "psycopg":
        return f"the driver is {dialect.driver}, not psycopg"
    psycopg = private_api.load_psycopg()
    if not private_api.is_tested("psycopg", psycopg.__version__):
        return f"this package was not tested with psycopg {psycopg.__version__}"
    if not _has_pipeline_mode():
        return "libpq is older than version 14"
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
    driver = guard.driver_connection
    ordinary_cursor = driver.cursor_factory
    # If nothing observes the claim, SQLAlchemy and a cursor would only add CPU time.
    if (
        statement is guard.backend.claim
        # Otherwise, the guards' listeners must check what happened before the claim.
        and not guard.has_begun
        and private_api.is_tested("sqlalchemy", sa.__version__)
        and not private_api.is_observed(connection, ordinary_cursor)
        and (row_count := _execute_directly(guard)) is not None
    ):
        return row_count
    driver.cursor_factory = private_api.pipelining_cursor(ordinary_cursor)
    try:
        return connection.execute(statement, guard.marker).rowcount
    finally:
        driver.cursor_factory = ordinary_cursor


def _execute_directly(guard: Guard) -> int | None:
    """Execute the claim if possible, and update the guard as its listeners would."""
    connection = guard.connection
    marker = guard.marker
    sql = _plain_sql(guard.backend.claim, connection.dialect, *marker)
    if sql is None:
        return None
    guard.unfinished += 1
    try:
        row_count = private_api.begin_without_cursor(guard, sql, marker)
    except BaseException as error:
        private_api.raise_like_execute(connection, error, sql, marker)
    guard.unfinished -= 1
    if row_count is not None:
        guard.has_begun = True
        guard.database.after_begin(guard, cursor=None)
    return row_count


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
