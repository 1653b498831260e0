"""Runs the queries that check a database."""

from collections.abc import Mapping, Sequence
from dataclasses import KW_ONLY, dataclass

import sqlalchemy as sa
from sqlalchemy.exc import NoSuchTableError

from ...engines.pooling import announced_pid
from ...inbox.definition import InboxDefinition
from ...support.dialects import dialect_name
from ...tables.declared import declared_tables
from .builder import CheckBuilder
from .checks import Check, Row
from .keys import fix_for, parse_keys
from .texts import ANNOUNCED_PID


@dataclass
class Checks:
    """The checks of one inbox."""

    inbox: InboxDefinition
    by_dialect: Mapping[str, CheckBuilder]
    _: KW_ONLY
    side_tables: Sequence[str] = ()  # The names of the inbox's other tables.
    migrate: str = ""  # The fix if one of those is incomplete.

    def for_server(self, connection: sa.Connection) -> list[Check]:
        """Return the checks for this server and tenant."""
        # Fail early if the table or one of its columns is missing.
        connection.execute(sa.select(self.inbox.table).where(sa.false()))
        checks = self.builder_for(connection.dialect).build()
        return [check.for_tenant(tenant_of(connection)) for check in checks]

    def builder_for(self, dialect: sa.Dialect) -> CheckBuilder:
        """Return the builder of this server's checks."""
        return self.by_dialect[self._dialect_of(dialect)]

    def other_tables(self) -> list[sa.Table]:
        """Return the tables that `side_tables` names."""
        tables = declared_tables(self.inbox.marker)
        return [table for table in tables if table.name in self.side_tables]

    def _dialect_of(self, dialect: sa.Dialect) -> str:
        if dialect.name not in ("mysql", "mariadb"):
            return dialect_name(dialect)
        # A URL can use either name for either server.
        is_mariadb = getattr(dialect, "is_mariadb", False)
        names = ("mariadb", "mysql") if is_mariadb else ("mysql", "mariadb")
        return next(name for name in names if name in self.by_dialect)


def tenant_of(connection: sa.Connection) -> str:
    """Return the schema in which the connection finds a per-tenant inbox."""
    options = connection.get_execution_options()
    schemas: Mapping[str | None, str | None] = options.get("schema_translate_map") or {}
    return schemas.get(None) or connection.dialect.default_schema_name or ""


def find_problems(connection: sa.Connection, check: Check) -> list[tuple[Check, Row]]:
    """Return a row for each problem, paired with the check that has its fix."""
    rows = _execute(connection, check)
    if not rows or not check.unique_keys:
        return [(check, row) for row in rows]
    keys = parse_keys(fetch(connection, check.unique_keys))
    return [(check._replace(fix=fix_for(check, row, keys)), row) for row in rows]


def _execute(connection: sa.Connection, check: Check) -> list[Row]:
    if check.only_if and not fetch(connection, check.only_if):
        return []
    query = check.query
    if ANNOUNCED_PID in query:
        pid = announced_pid(connection.connection.driver_connection)
        query = query.replace(ANNOUNCED_PID, str(pid))
    return fetch(connection, query)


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


def fetch(connection: sa.Connection, query: str) -> list[Row]:
    """Run a query that has no parameters, and return its rows."""
    # Escape colons, which sa.text() would read as bind parameters.
    result = connection.execute(sa.text(query.replace(":", r"\:")))
    return [tuple(row) for row in result] if result.returns_rows else []
