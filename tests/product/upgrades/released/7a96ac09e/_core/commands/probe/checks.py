"""Runs the queries that check a database, and describes the rows that they return."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import KW_ONLY, dataclass
from typing import NamedTuple

import sqlalchemy as sa
from sqlalchemy.exc import NoSuchTableError

from ...definition import Inbox
from ..pooling import announced_pid
from .texts import ANNOUNCED_PID, DESCRIPTIONS, TENANT

Row = tuple[object, ...]


class Check(NamedTuple):
    """A check of the database.

    The query returns one row per problem. A row that starts with NULL means that the
    user lacks the privilege to check. In the fix, {0} and {1} are the row's values.
    """

    name: str
    query: str
    fix: str
    only_if: str = ""  # The check applies only where this query returns a row.

    def for_tenant(self, schema: str) -> "Check":
        """Return this check for the inbox in `schema`."""
        texts = (self.query, self.fix, self.only_if)
        return Check(self.name, *(text.replace(TENANT, schema) for text in texts))

    def execute(self, connection: sa.Connection) -> list[Row]:
        """Return a row for each problem."""
        if self.only_if and not _fetch(connection, self.only_if):
            return []
        query = self.query
        if ANNOUNCED_PID in query:
            pid = announced_pid(connection.connection.driver_connection)
            query = query.replace(ANNOUNCED_PID, str(pid))
        return _fetch(connection, query)

    def describe(self, row: Row) -> tuple[str, str]:
        """Return a sentence that describes a row, and the fix with the row's values."""
        values = {"{" + str(index) + "}": str(value) for index, value in enumerate(row)}
        values["{row}"] = ": ".join(values.values())

        def fill(template: str) -> str:
            return re.sub(
                r"\{\w+\}", lambda match: values.get(match[0], match[0]), template
            )

        return fill(DESCRIPTIONS.get(self.name, "{0}")), fill(self.fix)


@dataclass
class Checks:
    """The checks of one inbox."""

    inbox: Inbox
    by_dialect: Mapping[str, Sequence[Check]]  # in the order in which they must run
    _: KW_ONLY
    side_tables: Sequence[str] = ()  # The names of the inbox's other tables.
    migrate: str = ""  # The fix if one of those is incomplete.

    def for_server(self, connection: sa.Connection) -> list[Check]:
        """Return the checks for this server and tenant."""
        # Fail early if the table or one of its columns is missing.
        connection.execute(sa.select(self.inbox.table).where(sa.false()))
        options = connection.get_execution_options()
        schemas: Mapping[str | None, str | None] = (
            options.get("schema_translate_map") or {}
        )
        schema = schemas.get(None) or connection.dialect.default_schema_name or ""
        checks = self.by_dialect[self._dialect_of(connection.dialect)]
        return [check.for_tenant(schema) for check in checks]

    def other_tables(self) -> list[sa.Table]:
        """Return the tables that `side_tables` names."""
        tables = self.inbox.table.metadata.tables.values()
        return [table for table in tables if table.name in self.side_tables]

    def _dialect_of(self, dialect: sa.Dialect) -> str:
        if dialect.name not in ("mysql", "mariadb"):
            return dialect.name
        # A URL can use either name for either server.
        is_mariadb = getattr(dialect, "is_mariadb", False)
        names = ("mariadb", "mysql") if is_mariadb else ("mysql", "mariadb")
        return next(name for name in names if name in self.by_dialect)


def find_missing(connection: sa.Connection, table: sa.Table) -> str | None:
    """Describe what the database lacks of `table`, if anything."""
    schema = connection.schema_for_object(table)
    try:
        columns = sa.inspect(connection).get_columns(table.name, schema)
    except NoSuchTableError:
        if connection.dialect.name == "mssql":
            return f"table {table.name} is missing, or this user has no access to it"
        return f"table {table.name} is missing"
    existing = {column["name"] for column in columns}
    missing = [column.name for column in table.columns if column.name not in existing]
    return f"table {table.name} lacks {', '.join(missing)}" if missing else None


def _fetch(connection: sa.Connection, query: str) -> list[Row]:
    # Escape colons, which sa.text() would read as bind parameters.
    result = connection.execute(sa.text(query.replace(":", r"\:")))
    return [tuple(row) for row in result] if result.returns_rows else []
