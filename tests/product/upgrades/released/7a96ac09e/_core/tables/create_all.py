"""Creates and drops the inbox's tables together with those of an application."""

from sqlalchemy import Connection, MetaData, event


class Tables:
    """The tables of an inbox."""

    def __init__(self, metadata: MetaData) -> None:
        self._metadata = metadata

    def include_in(self, other: MetaData) -> None:
        """Make `other.create_all()` and `other.drop_all()` include the tables."""
        if not event.contains(other, "before_create", self._create):
            event.listen(other, "before_create", self._create)
            event.listen(other, "after_drop", self._drop)

    def _create(self, _other: MetaData, connection: Connection, **_: object) -> None:
        self._metadata.create_all(connection)

    def _drop(self, _other: MetaData, connection: Connection, **_: object) -> None:
        self._metadata.drop_all(connection)
