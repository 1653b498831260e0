"""Creates and drops the inbox's tables together with those of an application."""

from collections.abc import Collection

from sqlalchemy import Connection, MetaData, Table, event, inspect
from sqlalchemy.orm import DeclarativeBase

from .declared import declared_tables


class Tables:
    """The tables of an inbox."""

    def __init__(
        self, base: type[DeclarativeBase], *, shares_metadata: bool = False
    ) -> None:
        self._base = base
        # The application's metadata has other tables, types and listeners.
        self._shares_metadata = shares_metadata

    def include_in(self, other: MetaData) -> None:
        """Make `other.create_all()` and `other.drop_all()` include the tables."""
        if other is self._base.metadata:
            return
        if not event.contains(other, "before_create", self._create):
            event.listen(other, "before_create", self._create)
            event.listen(other, "after_drop", self._drop)

    def _create(self, _other: MetaData, connection: Connection, **_: object) -> None:
        if self._shares_metadata:
            for table in declared_tables(self._base):
                table.create(connection, checkfirst=True)
        else:
            self._base.metadata.create_all(connection)

    def _drop(
        self,
        other: MetaData,
        connection: Connection,
        tables: Collection[Table],
        **_: object,
    ) -> None:
        # After drop_all(tables=...), the remaining effects still need their markers.
        for table in set(other.tables.values()).difference(tables):
            schema = connection.schema_for_object(table)
            if inspect(connection).has_table(table.name, schema):
                return
        if self._shares_metadata:
            for table in declared_tables(self._base):
                table.drop(connection, checkfirst=True)
        else:
            self._base.metadata.drop_all(connection)
