"""UPDATE statements for one marker."""

from typing import Any

import sqlalchemy as sa
from sqlalchemy.ext.compiler import compiles

from ..inbox.definition import InboxDefinition


class ExplicitUpdate(sa.Update):
    """An UPDATE that sets only the columns given to values().

    SQLAlchemy would also set each column that shares its name with a parameter.
    """

    inherit_cache = True


class _UpdateSelectingId(ExplicitUpdate):
    """An UPDATE that, like a claim on SQL Server, selects the id of the changed row."""

    inherit_cache = True
    # The table determines this query, so it need not be part of the cache key.
    select_id: sa.Select[Any]


def update_marker(inbox: InboxDefinition) -> sa.Update:
    """Return an UPDATE of the marker with a given key, to run in place of a claim."""
    update = _UpdateSelectingId(inbox.table)
    was_changed = sa.literal_column("@@ROWCOUNT") == sa.literal_column("1")
    select_id = sa.select(inbox.table.c[inbox.id])
    update.select_id = select_id.where(*inbox.matches_key, was_changed)
    return update.where(*inbox.matches_key)


@compiles(ExplicitUpdate)
def compile_update(update: ExplicitUpdate, compiler: Any, **options: Any) -> str:
    """Compile the UPDATE without the columns that its parameters name."""
    compiler.column_keys = None
    sql = str(compiler.visit_update(update, **options))
    if isinstance(update, _UpdateSelectingId) and compiler.dialect.name == "mssql":
        return f"{sql};\n{compiler.process(update.select_id)}"
    return sql
