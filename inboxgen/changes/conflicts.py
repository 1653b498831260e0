"""The conflict queries for the tables and columns that a migration adds. See `inboxgen.dialects.ownership`."""

import re
from collections.abc import Sequence

from sqlalchemy import Table, UniqueConstraint

from inboxgen.dialects.alter import AltersInPlace
from inboxgen.dialects.layout import exists
from inboxgen.dialects.ownership import ANY_DEFAULT, ChecksOwnership, ColumnDefinition, TableDefinition
from inboxgen.model import Inbox, KeyColumn, Kind, OptionalColumn

# The defaults that every catalog reports as they were written. MariaDB's uses the word NULL for a missing one.
_PLAIN_DEFAULT = re.compile(r"(?!null$)[\w./-]{1,20}", re.ASCII | re.IGNORECASE)


def table_conflict(inbox: Inbox, table: Table, database: ChecksOwnership) -> str:
    """Return the query for another table with this name. One that `create_all()` made has the same definition."""
    columns = tuple(
        ColumnDefinition(column.name, column.type.compile(dialect=database.sqlalchemy), bool(column.nullable))
        for column in table.columns
    )
    keys = sorted(
        (str(key.name), tuple(key.columns.keys())) for key in table.constraints if isinstance(key, UniqueConstraint)
    )
    primary_key = tuple(table.primary_key.columns.keys())
    definition = TableDefinition(table.name, columns, primary_key, tuple(keys), table.comment or "")
    return database.table_conflict(inbox, definition)


def key_column_conflicts(inbox: Inbox, column: KeyColumn, database: AltersInPlace) -> list[str]:
    """Return the queries for another column with this name. Where the default cannot be compared, the rows are."""
    is_plain = column.type.kind in (Kind.STRING, Kind.ASCII) and _PLAIN_DEFAULT.fullmatch(column.backfill)
    default = column.backfill if is_plain else ANY_DEFAULT
    definition = ColumnDefinition(column.column, database.column_type(column.type), is_nullable=False, default=default)
    conflicts = [database.column_conflict(inbox, [definition])]
    if not is_plain:
        conflicts.append(_other_values(inbox, column.column, database.literal(column.type, column.backfill), database))
    return conflicts


def optional_column_conflict(inbox: Inbox, columns: Sequence[OptionalColumn], database: AltersInPlace) -> str:
    """Return the query for other columns with the names of those that `add_optional_once` adds."""
    definitions = [
        ColumnDefinition(column.column, database.column_type(column.type), not column.default, column.default)
        for column in columns
    ]
    return database.column_conflict(inbox, definitions)


def option_conflicts(inbox: Inbox, columns: Sequence[OptionalColumn], database: AltersInPlace) -> list[str]:
    """Return the queries for the columns of new consumer options.

    Anybody could define `result` as nullable text. Ours stays empty until the code is deployed, after the migration.
    """
    conflicts = [optional_column_conflict(inbox, columns, database)]
    if not any(column.default for column in columns):
        conflicts += [_other_values(inbox, column.column, "NULL", database) for column in columns]
    return conflicts


def _other_values(inbox: Inbox, column: str, value: str, database: AltersInPlace) -> str:
    """Return the query for a column that holds anything but the SQL literal `value`."""
    name = database.quoted(column)
    differs = "IS NOT NULL" if value == "NULL" else f"<> {value}"
    return (
        f"SELECT {database.name_literal(f'Column {inbox.table.name}.{column}')}\n"
        "-- If the table lacks the column, this row provides it.\n"
        f"FROM (SELECT {value} AS {name}) AS missing "
        f"WHERE {exists(f'SELECT 1 FROM {database.table_name(inbox)} WHERE {name} {differs}')}"
    )
