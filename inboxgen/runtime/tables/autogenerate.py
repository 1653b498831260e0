"""Lets Alembic's autogenerate compare the inbox's models with a database."""

from collections.abc import Collection, Sequence

import sqlalchemy as sa
from sqlalchemy import event


class _TargetMetadata(list[sa.MetaData]):
    naming_convention: object = None


def target_metadata(
    yours: sa.MetaData | Sequence[sa.MetaData] | None, inbox: sa.MetaData
) -> list[sa.MetaData] | None:
    """Combine the application's metadata, if it has any, with that of the inbox."""
    if yours is None:
        # Given only the inbox, autogenerate would drop all of the application's tables.
        return None
    listed = [yours] if isinstance(yours, sa.MetaData) else list(yours)
    # With `app.metadata`, it is listed already. Alembic rejects duplicate tables.
    combined = _TargetMetadata(listed if inbox in listed else [*listed, inbox])
    # With a plain list, your migrations would ignore your naming convention.
    combined.naming_convention = getattr(yours, "naming_convention", None)
    return combined


def ignore_id_generation(
    id_columns: Collection[tuple[str, str]],
    *,
    identity: bool = False,
    nullable: bool = False,
) -> None:
    """Hide how a database generates the ids, given as (table, column), from Alembic.

    `identity` hides identities and defaults, which differ between databases. `nullable`
    hides that SQLite reports an INTEGER PRIMARY KEY as nullable, which it never is.
    """

    def normalize(_: sa.Inspector, table: sa.Table, column: dict[str, object]) -> None:
        if (table.name, column["name"]) not in id_columns:
            return
        if identity:
            column.update(identity={}, default=None)
        if nullable:
            column.update(nullable=False)

    event.listen(sa.Table, "column_reflect", normalize)
