"""Find the differences between an inbox's tables and those in a database."""

from __future__ import annotations

import re
import warnings
from collections.abc import Iterator
from dataclasses import dataclass
from enum import Enum, auto
from typing import Any

import sqlalchemy as sa
from sqlalchemy import exc
from sqlalchemy.engine.interfaces import ReflectedColumn
from sqlalchemy.types import NullType, TypeEngine

from inboxgen.dialects.adopted import may_be_adopted
from inboxgen.model import Dialect, Inbox
from inboxgen.schema import build_side_table, build_table

# Parts of a type that servers add or omit when they report it. Collations are compared separately.
_TYPE_NOISE = re.compile(r" (CHARACTER SET|COLLATE) .*|(?<=INT)\(\d+\)|(?<=INTEGER)\(\d+\)|(?<=DATETIME2)\(7\)")


class Drift(Enum):
    """The kind of a difference."""

    MISSING = auto()  # A table or column that statements refer to.
    CHANGED = auto()
    EXTRA = auto()  # A column that the inbox can ignore.


@dataclass(frozen=True, slots=True)
class Difference:
    """One difference between the spec and the database."""

    kind: Drift
    description: str


def find_drift(connection: sa.Connection, inbox: Inbox, dialect: Dialect, schema: str | None) -> list[Difference]:
    """Compare every table of `inbox` with its counterpart in `schema`. Raises DBAPIError if one cannot be read."""
    inspector = sa.inspect(connection)
    tables = [build_table(inbox, dialect), *(build_side_table(inbox, names, dialect) for names in inbox.side_tables)]
    differences: list[Difference] = []
    with warnings.catch_warnings():
        # Reflection warns about other applications' types and expression indexes.
        warnings.simplefilter("ignore", exc.SAWarning)
        for table in tables:
            if not inspector.has_table(table.name, schema):
                name = f"{schema}.{table.name}" if schema else table.name
                differences.append(Difference(Drift.MISSING, f"table {name} is missing or not visible to this user"))
                continue
            # Without this privilege, a catalog can hide columns that exist.
            source = sa.table(table.name, schema=schema)
            connection.execute(sa.select(sa.text("*")).select_from(source).where(sa.false())).close()
            comparison = _Comparison(inspector, inbox, table, schema)
            differences += comparison.columns()
            differences += comparison.keys_and_indexes()
    return differences


@dataclass(frozen=True, slots=True)
class _Comparison:
    """Compares one existing table."""

    inspector: sa.Inspector
    inbox: Inbox
    table: sa.Table
    schema: str | None

    @property
    def is_adopted(self) -> bool:
        """Whether another application may have created the table, with its own types, columns and primary key."""
        return self.table.name == self.inbox.table.name and may_be_adopted(self.inbox)

    def columns(self) -> Iterator[Difference]:
        """Yield the missing, changed and extra columns."""
        found = {column["name"]: column for column in self.inspector.get_columns(self.table.name, self.schema)}
        for expected in self.table.columns:
            label = f"column {self.table.name}.{expected.name}"
            actual = found.pop(expected.name, None)
            if actual is None:
                yield Difference(Drift.MISSING, f"{label} is missing")
                continue
            for change in (*self._type_changes(expected, actual), *self._constraint_changes(expected, actual)):
                yield Difference(Drift.CHANGED, f"{label} {change}")
        for name, extra in found.items():
            description = f"column {self.table.name}.{name} is not in the spec"
            if not extra["nullable"] and not _is_filled_by_server(extra):
                yield Difference(Drift.CHANGED, f"{description}, and is NOT NULL without a default")
            elif not self.is_adopted:
                yield Difference(Drift.EXTRA, description)

    def _type_changes(self, expected: sa.Column[Any], actual: ReflectedColumn) -> Iterator[str]:
        names = self.inbox.table
        if self.is_adopted and expected.name in (names.id, names.consumer, names.received_at, names.processed_at):
            length = getattr(actual["type"], "length", None)
            longest = max(len(consumer.stored_name) for consumer in self.inbox.consumers)
            if expected.name == names.consumer and length and length < longest:
                yield f"holds {length} characters, but a consumer's name has {longest}"
            return
        expected_type = self._type_name(expected.type)
        actual_type = self._type_name(actual["type"])
        if actual_type == "TEXT" and self._takes_colocated_type(expected):
            return
        if actual_type != expected_type:
            yield f"has type {actual_type}, expected {expected_type}"
        # PostgreSQL's ordinary collations all test equality byte by byte, and SQLite does not report collations.
        elif self.inspector.dialect.name not in (Dialect.POSTGRESQL, Dialect.SQLITE):
            collation = getattr(expected.type, "collation", None)
            actual_collation = getattr(actual["type"], "collation", None)
            if collation and (actual_collation or self._table_collation()) != collation:
                yield f"does not have the collation {collation}"

    def _takes_colocated_type(self, column: sa.Column[Any]) -> bool:
        """Return whether the migration gives `column` the string type of the co-located Citus table."""
        names = self.inbox.table
        is_hash_column = self.table.name == names.name and column.name == names.hash_column
        return is_hash_column and self.inbox.colocates_by_text and self.inspector.dialect.name == Dialect.POSTGRESQL

    def _table_collation(self) -> str | None:
        """Return the default that MySQL and MariaDB omit from a column's definition."""
        dialect = self.inspector.dialect.name
        if dialect == Dialect.MSSQL:
            return None
        return self.inspector.get_table_options(self.table.name, self.schema).get(f"{dialect}_collate")

    def _type_name(self, type_: TypeEngine[Any]) -> str:
        if isinstance(type_, NullType):
            return "unknown"
        return _TYPE_NOISE.sub("", type_.compile(self.inspector.dialect))

    def _constraint_changes(self, expected: sa.Column[Any], actual: ReflectedColumn) -> Iterator[str]:
        if expected.identity:
            # SQLite numbers any INTEGER primary key, and does not report that.
            if self.inspector.dialect.name != Dialect.SQLITE and not _is_filled_by_server(actual):
                yield "does not generate its values"
            return
        if actual["nullable"] and not expected.nullable:
            yield "allows NULL"
        is_always_set = self.is_adopted and not self.inbox.claim_columns
        is_harmless = is_always_set and expected.name == self.inbox.table.processed_at
        if expected.nullable and not actual["nullable"] and not is_harmless:
            yield "does not allow NULL"
        if expected.server_default is not None and not _is_filled_by_server(actual):
            yield "has no default"

    def keys_and_indexes(self) -> Iterator[Difference]:
        """Yield the missing primary key and indexes. They are compared by their columns, not by name.

        Each table's unique key has a stricter check, `key`. In the version table, that is the primary key.
        """
        name = self.table.name
        primary_key = self.inspector.get_pk_constraint(name, self.schema)["constrained_columns"]
        indexes = self.inspector.get_indexes(name, self.schema, include_auto_indexes=True)
        indexed = [index["column_names"] for index in indexes]
        has_id = any(column.identity for column in self.table.columns)
        missing = []
        if has_id and set(primary_key) != set(self.table.primary_key.columns.keys()) and not self.is_adopted:
            missing.append(("primary key", self.table.primary_key.columns.keys()))
        for index in self.table.indexes:
            if not index.unique and index.columns.keys() not in indexed:
                missing.append(("index", index.columns.keys()))
        for kind, columns in missing:
            yield Difference(Drift.CHANGED, f"table {name} has no {kind} on ({', '.join(columns)})")


def _is_filled_by_server(column: ReflectedColumn) -> bool:
    return any(column.get(source) for source in ("default", "autoincrement", "identity", "computed"))
