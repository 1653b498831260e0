"""Lets Alembic's autogenerate compare the inbox's models with a database."""

from collections.abc import Collection, Sequence

import sqlalchemy as sa
from sqlalchemy import event


class _TargetMetadata(list[sa.MetaData]):
    """A list that has the attributes of your metadata, for Alembic and its plugins."""

    yours: object = None
    naming_convention: object = None  # Also if `yours` is a list, which has none.

    def __getattr__(self, name: str) -> object:
        return getattr(self.yours, name)

    # Code that copies or filters by these would otherwise drop the inbox.
    @property
    def tables(self) -> dict[str, sa.Table]:
        return {name: table for each in self for name, table in each.tables.items()}

    @property
    def sorted_tables(self) -> list[sa.Table]:
        return [table for each in self for table in each.sorted_tables]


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
    combined.yours = yours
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
