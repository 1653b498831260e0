"""Creates and drops the inbox's tables together with those of an application."""

from collections.abc import Collection

from sqlalchemy import Connection, MetaData, Table, event, inspect


class Tables:
    """The tables of an inbox."""

    def __init__(self, metadata: MetaData) -> None:
        self._metadata = metadata

    def include_in(self, other: MetaData) -> None:
        """Make `other.create_all()` and `other.drop_all()` include the tables."""
        if other is self._metadata:
            return
        if not event.contains(other, "before_create", self._create):
            event.listen(other, "before_create", self._create)
            event.listen(other, "after_drop", self._drop)

    def _create(self, _other: MetaData, connection: Connection, **_: object) -> None:
        self._metadata.create_all(connection)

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
        self._metadata.drop_all(connection)
