"""Building blocks for the statements of maintenance work, on any database."""

from datetime import UTC, datetime
from typing import Any, TypeVar

import sqlalchemy as sa
from sqlalchemy.sql.selectable import HasHints

from .dialects import dialect_name

_Select = TypeVar("_Select", bound=HasHints)

SECONDS_PER_DAY = 86_400
IDS_PER_CITUS_NODE = 2**48  # Each node generates ids from its own range.
_MYSQL_AGO = "UTC_TIMESTAMP(6) - INTERVAL {} SECOND"
# The UTC time {} seconds ago. It uses the database clock: the host's may be wrong.
_AGO = {
    "postgresql": "statement_timestamp() - INTERVAL '{} seconds'",
    "mysql": _MYSQL_AGO,
    "mariadb": _MYSQL_AGO,
    "mssql": "DATEADD(second, -{}, SYSUTCDATETIME())",
    "sqlite": "strftime('%Y-%m-%d %H:%M:%f', 'now', '-{} seconds') || '000'",
}


def ago(dialect: str, seconds: int) -> sa.ColumnElement[datetime]:
    """Return an SQL expression for the database's current time minus `seconds`."""
    if dialect == "mssql" and seconds >= 2**31:  # DATEADD takes a 32-bit integer.
        days, seconds = divmod(seconds, SECONDS_PER_DAY)
        timestamp = _AGO[dialect].format(seconds)
        return sa.literal_column(f"DATEADD(day, -{days}, {timestamp})", sa.DateTime())
    timestamp = _AGO[dialect].format(seconds)
    return sa.literal_column(timestamp, sa.DateTime())


def skip_uncommitted(query: _Select, table: sa.FromClause) -> _Select:
    """Make SQL Server skip uncommitted rows. On other databases, reads do not block."""
    return query.with_hint(table, "WITH (READPAST, READCOMMITTEDLOCK)", "mssql")


def read(connection: sa.Connection, query: sa.Executable) -> list[dict[str, Any]]:
    """Return the rows of a query, with timezone-aware UTC timestamps."""
    rows = connection.execute(query).mappings()
    return [{name: _in_utc(value) for name, value in row.items()} for row in rows]


def read_clock(connection: sa.Connection) -> datetime:
    """Return the database's current time."""
    (row,) = read(
        connection, sa.select(ago(dialect_name(connection.dialect), 0).label("now"))
    )
    now: datetime = row["now"]
    return now


def _in_utc(value: object) -> object:
    if not isinstance(value, datetime):
        return value
    return value.astimezone(UTC) if value.tzinfo else value.replace(tzinfo=UTC)
