"""Reads past SQL Server's row counts, and frees a connection that a result occupies.

A row count can hide an error or a claim's id. Without MARS, an ODBC connection refuses
every statement while another one has unread results.
"""

from typing import Any

import sqlalchemy as sa
from sqlalchemy.connectors.asyncio import AsyncAdapt_dbapi_cursor
from sqlalchemy.engine.cursor import FullyBufferedCursorFetchStrategy

from .hold_statements import COUNTED
from .sqlalchemy_internals import require_names, wait_for

require_names(
    AsyncAdapt_dbapi_cursor,
    "_cursor",
    "_rows",
    library="SQLAlchemy",
    purpose="notice failed statements on SQL Server",
)


def skip_row_counts(cursor: Any, context: Any) -> None:
    """Advance to the first result set. Drivers raise an error only on reaching it."""
    # SQLAlchemy reuses a cursor, as for SET IDENTITY_INSERT and then its INSERT.
    context.cursor = cursor = _unwrapped(cursor)
    if cursor.description is not None:
        return
    context.cursor = _CursorWithRowCount(cursor)
    while cursor.description is None and _next_result(cursor, context.dialect):
        pass
    # A claim reads its own result, and SQLAlchemy that of an INSERT. SQLAlchemy would
    # have discarded any other, so the work expects a free connection.
    is_expected = context.isinsert or context.execution_options.get(COUNTED)
    if cursor.description is not None and not is_expected:
        buffered = FullyBufferedCursorFetchStrategy(cursor, cursor.description)
        context.cursor_fetch_strategy = buffered
        while _next_result(cursor, context.dialect):
            pass


def discard_results(context: Any) -> None:
    """Close a statement's cursor. An async one keeps the rows that it has fetched."""
    cursor = _unwrapped(context.cursor)
    if not context.dialect.is_async:
        cursor.close()
    elif cursor._cursor is not None:  # A finished stream has dropped it.
        wait_for(cursor._cursor.close())


class _CursorWithRowCount:
    """A cursor proxy that keeps the row count after the cursor has moved past it."""

    def __init__(self, cursor: Any) -> None:
        vars(self).update(rowcount=cursor.rowcount, wrapped=cursor)

    def __getattr__(self, name: str) -> Any:
        return getattr(self.wrapped, name)

    def __setattr__(self, name: str, value: object) -> None:
        """Pass on an option for the next statement, such as `fast_executemany`."""
        setattr(self.wrapped, name, value)


def _unwrapped(cursor: Any) -> Any:
    return cursor.wrapped if isinstance(cursor, _CursorWithRowCount) else cursor


def _next_result(cursor: Any, dialect: sa.Dialect) -> bool:
    """Advance to the next result, and return whether there is one."""
    if not dialect.is_async:
        return bool(cursor.nextset())
    # SQLAlchemy's async cursor adapter drops the return value of nextset().
    driver_cursor, rows = cursor._cursor, cursor._rows
    has_result: bool = wait_for(driver_cursor.nextset())
    if has_result and driver_cursor.description:
        rows.extend(wait_for(driver_cursor.fetchall()))
    return has_result
