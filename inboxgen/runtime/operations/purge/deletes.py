"""The statement with which each database deletes rows without waiting for locks."""

from typing import Any

import sqlalchemy as sa
from sqlalchemy.ext.compiler import compiles


class _JoinedDelete(sa.Delete):
    """A DELETE for MySQL and MariaDB that forces the server to run its subquery first.

    The optimizer would otherwise scan a small table, and lock all of its rows.
    """

    inherit_cache = True


@compiles(_JoinedDelete)
def _compile_joined_delete(delete: _JoinedDelete, compiler: Any, **options: Any) -> str:
    sql: str = compiler.visit_delete(delete, **options)
    sql = sql.replace(", (SELECT", " RIGHT JOIN (SELECT")
    return sql.replace(") AS free WHERE", ") AS free ON")


class _CountedDelete(sa.Delete):
    """A DELETE that selects its row count, which SET NOCOUNT hides from the driver.

    SQL Server rejects an OUTPUT clause if the table has a DELETE trigger.
    """

    inherit_cache = True


@compiles(_CountedDelete)
def _compile_counted_delete(
    delete: _CountedDelete, compiler: Any, **options: Any
) -> str:
    sql = f"{compiler.visit_delete(delete, **options)};\nSELECT @@ROWCOUNT"
    if compiler.dialect.driver == "pymssql":
        return sql
    # ODBC drivers stop at the first row count. They send a statement with parameters
    # as a procedure call, so the setting does not outlast it.
    return f"SET NOCOUNT ON;\n{sql}"


def in_page(ids: sa.Column[int]) -> sa.ColumnElement[bool]:
    """Return the condition for a page. Its parameters are the fields of Page."""
    return sa.and_(ids > sa.bindparam("after"), ids <= sa.bindparam("upto"))


def delete_all(ids: sa.Column[int], condition: sa.ColumnElement[bool]) -> sa.Delete:
    """Return a DELETE of a page's matching rows that waits for locked ones."""
    return sa.delete(ids.table).where(in_page(ids), condition)


def delete_unlocked(
    dialect: str, ids: sa.Column[int], condition: sa.ColumnElement[bool], limit: int
) -> sa.Delete:
    """Return a DELETE of a page's matching rows that skips locked ones."""
    if dialect == "sqlite":  # It has no row locks.
        return delete_all(ids, condition)
    if dialect == "mssql":
        delete = _CountedDelete(ids.table).where(in_page(ids), condition)
        hint = "WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK)"
        return delete.with_hint(hint, dialect_name="mssql")
    # SKIP LOCKED requires a subquery.
    query = sa.select(ids).where(in_page(ids), condition).limit(limit)
    unlocked = query.with_for_update(skip_locked=True).subquery("free")
    statement = sa.Delete if dialect == "postgresql" else _JoinedDelete
    return statement(ids.table).where(in_page(ids), ids == unlocked.c[ids.key])
