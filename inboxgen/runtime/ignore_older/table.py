"""The table of the entities' latest versions, and the statements that use it."""

import json
from datetime import datetime
from importlib import import_module
from typing import Any, NamedTuple

import sqlalchemy as sa
from sqlalchemy.exc import IntegrityError

from ..claims.database import Database
from ..claims.hold import hold_on
from ..inbox.definition import InboxDefinition, Model, table_of
from ..support.dialects import dialect_name
from ..support.queries import read
from .rules import NO_VERSION, NewVersion


class StoredVersion(NamedTuple):
    """A row of the table, without its consumer."""

    entity: str
    version: int
    applied_at: datetime


class VersionTable:
    """The table of the generated model `AppliedVersion`."""

    def __init__(self, inbox: InboxDefinition, model: Model) -> None:
        self.inbox = inbox
        self.table = table_of(model)
        column = model.__mapper__.columns  # keyed by attribute name
        self._consumer = column.consumer
        self._entity = column.entity
        self._version = column.version
        self._applied_at = column.applied_at
        # Each has its own kind of INSERT. Those of other databases are not loaded.
        self._dialects = {
            database: import_module(f"sqlalchemy.dialects.{database.names[0]}")
            for database in inbox.databases
        }

    def record(self, connection: sa.Connection, new: NewVersion) -> bool:
        """Store the version. Return False if the stored one makes it outdated."""
        database = self.inbox.backend(connection.dialect).database
        match dialect_name(connection.dialect):
            case "mssql":
                return self._lock_then_write(connection, database, new)
            case "mysql" | "mariadb":
                connection.execute(self.insert_if_missing(database, new))
                return self._writes(connection, self.update_if_newer(database, new))
            case _:
                return self._writes(connection, self.upsert(database, new))

    def _writes(self, connection: sa.Connection, statement: sa.Executable) -> bool:
        return hold_on(self.inbox, connection).count_rows(statement) == 1

    def read_all(self, connection: sa.Connection, consumer: str) -> list[StoredVersion]:
        """Return the rows with this consumer name."""
        rows = read(connection, self._select(consumer))
        return [StoredVersion(*row.values()) for row in rows]

    def highest(
        self, connection: sa.Connection, consumer: str, part: str | None
    ) -> StoredVersion | None:
        """Return the highest version, of all entities or of those that have `part`."""
        query = self._select(consumer).order_by(self._version.desc()).limit(1)
        if part is not None:
            in_composite = self._entity.contains(json.dumps(part), autoescape=True)
            query = query.where(in_composite | (self._entity == part))
        rows = read(connection, query)
        return StoredVersion(*rows[0].values()) if rows else None

    def upsert(self, database: Database, new: NewVersion) -> sa.Insert:
        """Record the version with a single INSERT ... ON CONFLICT DO UPDATE."""
        new_values = self._new_values(database, new)
        insert = (
            self._dialects[database]
            .insert(self.table)
            .values(self._key(new) | new_values)
        )
        # Citus does not allow a clock function in DO UPDATE.
        changes = {name: insert.excluded[name] for name in new_values}
        upsert: sa.Insert = insert.on_conflict_do_update(
            index_elements=self.table.primary_key.columns,
            set_=changes,
            where=self._is_newer(new),
        )
        return upsert

    def insert_if_missing(self, database: Database, new: NewVersion) -> sa.Insert:
        """Ensure on MySQL that the entity has a row.

        An UPDATE that finds no row takes a gap lock, so two new entities could
        deadlock.
        """
        version = self._version
        placeholder = self._key(new) | self._new_values(database, new)
        placeholder[version.name] = NO_VERSION
        insert = (
            self._dialects[database].insert(self.table).values(placeholder).inline()
        )
        statement: sa.Insert = insert.on_duplicate_key_update({version.name: version})
        return statement

    def update_if_newer(self, database: Database, new: NewVersion) -> sa.Update:
        """Replace an older version."""
        update = sa.update(self.table).where(*self._same_key(new), self._is_newer(new))
        return update.values(self._new_values(database, new))

    def lock(self, new: NewVersion) -> sa.Select[Any]:
        """Read and lock the entity's version on SQL Server."""
        query = sa.select(self._version).where(*self._same_key(new))
        return query.with_hint(self.table, "WITH (UPDLOCK)", "mssql")

    def insert(self, database: Database, new: NewVersion) -> sa.Insert:
        """Insert the entity's first version."""
        values = self._key(new) | self._new_values(database, new)
        return sa.insert(self.table).values(values).inline()

    def _lock_then_write(
        self, connection: sa.Connection, database: Database, new: NewVersion
    ) -> bool:
        """Read and lock the entity's row, then update it, or insert a missing one.

        An UPDATE that changes no row proves nothing: under SNAPSHOT isolation it misses
        a row that was inserted concurrently.
        """
        stored: int | None = connection.scalar(self.lock(new))
        if stored is None:
            try:
                with connection.begin_nested():
                    connection.execute(self.insert(database, new))
                return True
            except IntegrityError:
                stored = connection.scalar(self.lock(new))
                if stored is None:
                    raise  # The redelivery has a new snapshot, which includes the row.
        if stored >= new.outdated_from:
            return False
        connection.execute(self.update_if_newer(database, new))
        return True

    def _select(self, consumer: str) -> sa.Select[Any]:
        columns = [self._entity, self._version, self._applied_at]
        return sa.select(*columns).where(self._consumer == consumer)

    def _key(self, new: NewVersion) -> dict[str, object]:
        return {self._consumer.name: new.consumer, self._entity.name: new.entity}

    def _same_key(self, new: NewVersion) -> list[sa.ColumnElement[bool]]:
        return [self.table.c[name] == value for name, value in self._key(new).items()]

    def _new_values(self, database: Database, new: NewVersion) -> dict[str, object]:
        return {
            self._version.name: new.version,
            self._applied_at.name: database.now(),
        }

    def _is_newer(self, new: NewVersion) -> sa.ColumnElement[bool]:
        return self._version < new.outdated_from
