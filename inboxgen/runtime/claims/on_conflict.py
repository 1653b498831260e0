"""The claim of PostgreSQL and SQLite: INSERT ... ON CONFLICT DO NOTHING."""

from collections.abc import Sequence
from typing import Any

import sqlalchemy as sa
from sqlalchemy.ext.compiler import compiles


def insert_if_new(table: sa.Table, key: Sequence[sa.Column[Any]]) -> sa.Insert:
    """Return an INSERT that does nothing if the unique key `key` already exists.

    SQLAlchemy 2.0 does not cache a statement with on_conflict_do_nothing(), and would
    compile it for every message. Each call defines a new class, because SQLAlchemy's
    cache key includes the statement's class, but not the columns in `key`.
    """

    class InsertIfNew(sa.Insert):
        inherit_cache = True

    def compile_insert(insert: InsertIfNew, compiler: Any, **options: Any) -> str:
        columns = ", ".join(map(compiler.preparer.format_column, key))
        sql = compiler.visit_insert(insert, **options)
        on_conflict = f" ON CONFLICT ({columns}) DO NOTHING"
        end = sql.rindex(" RETURNING ") if len(insert.exported_columns) else len(sql)
        return f"{sql[:end]}{on_conflict}{sql[end:]}"

    compiles(InsertIfNew)(compile_insert)
    return InsertIfNew(table)
