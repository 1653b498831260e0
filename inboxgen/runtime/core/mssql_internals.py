"""Reads past SQL Server's row counts, which can hide an error or a claim's id."""

from typing import Any

import sqlalchemy as sa
from sqlalchemy.connectors.asyncio import AsyncAdapt_dbapi_cursor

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
    if cursor.description is None:
        context.cursor = _CursorWithRowCount(cursor)
        while cursor.description is None and _next_result(cursor, context.dialect):
            pass


class _CursorWithRowCount:
    """A cursor proxy that keeps the row count after the cursor has moved past it."""

    def __init__(self, cursor: Any) -> None:
        self.rowcount = cursor.rowcount
        self._cursor = cursor

    def __getattr__(self, name: str) -> Any:
        return getattr(self._cursor, name)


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
