"""Find what is unsafe in an existing table, and what prevents using it as the inbox."""

import re
from collections.abc import Iterator

from inboxgen.adoption.column_names import holds_document
from inboxgen.adoption.live import RowStatistics
from inboxgen.adoption.roles import Roles
from inboxgen.adoption.table import Column, Table, UniqueKey
from inboxgen.dialects import DATABASES
from inboxgen.model import MYSQL_DIALECTS, Dialect, KeyType, Kind
from inboxgen.spec.keys import CONSUMER_TYPE

_UTC_TYPES = {
    Dialect.POSTGRESQL: ("timestamptz",),
    Dialect.MSSQL: ("datetime2", "datetime", "datetimeoffset"),
    Dialect.MYSQL: ("datetime",),
    Dialect.MARIADB: ("datetime",),
    Dialect.SQLITE: ("datetime", "timestamp", "text"),
}
# Their default collations ignore case, and they cannot index unlimited text.
_COLLATED_DIALECTS = (Dialect.MSSQL, *MYSQL_DIALECTS)


def find_hazards(table: Table, roles: Roles, rows: RowStatistics) -> Iterator[str]:
    """Yield the ways in which the table, as it is, can lose a message or let it be processed twice.

    A missing unique key comes first, because it matters most.
    """
    names = ", ".join(column.name for column in roles.dedup_columns)
    keys = _deduplicating_keys(table, roles)
    if not keys:
        yield f"No unique key on ({names}): concurrent deliveries of one message can both be processed."
    elif not any(key.is_plain for key in keys):
        yield f"The unique key on ({names}) has a filter, expression, prefix or option: check which rows it rejects."
    for column in roles.key:
        if column.is_generated and not column.is_computed:
            yield f"Generated key column {column.name}: a value that the database chose matches no redelivery."
        if collation := _insensitive_collation(table, column):
            yield (
                f"Case-insensitive collation on {column.name} ({collation}): different ids can count as one message. "
                "The inbox compares bytes, so stored ids must be spelled as the producer sends them."
            )
    for column in roles.dedup_columns:
        if column.nullable:
            yield f"Nullable key column {column.name}: a row with NULL identifies no message."
    # Without rows, the number of consumers is unknown.
    if roles.consumer and len(rows.consumers) != 1 and any(roles.consumer.name not in key.columns for key in keys):
        yield "No consumer in the key: a second consumer would skip the messages that the first has processed."
    if rows.duplicated_keys:
        yield (
            f"Duplicate rows for {rows.duplicated_keys:,} of the keys: those messages may have been processed twice. "
            "If they are different messages, the key lacks a column."
        )


def find_obstacles(table: Table, roles: Roles, rows: RowStatistics) -> Iterator[str]:
    """Yield every reason why the table cannot be adopted in place."""
    required = {
        "auto-incrementing id": roles.id,
        "consumer column": roles.consumer,
        "time of receipt": roles.received_at,
        "time of processing": roles.processed_at,
    }
    yield from (f"It has no {what}" for what, column in required.items() if column is None)
    if table.storage:
        yield f"It is {table.storage}"
    yield from _column_obstacles(table, roles)
    for key in _deduplicating_keys(table, roles):
        if len(key.columns) < len(roles.dedup_columns) or not key.is_plain:
            yield f"The unique key on ({', '.join(key.columns)}) could reject new markers"
    yield from find_signs_of_unprocessed_rows(roles, rows)
    if rows.unprocessed:
        yield f"The time of processing is NULL in {rows.unprocessed:,} of its rows"
    if rows.duplicated_keys:
        yield "It has duplicate rows"


def find_signs_of_unprocessed_rows(roles: Roles, rows: RowStatistics) -> Iterator[str]:
    """Yield the reasons why a row that has a time of processing might not stand for a processed message."""
    for column in roles.statuses:
        yield f"{column.name} suggests that a row can stand for an unprocessed message"
    time = roles.processed_at
    if time and time.has_placeholder_default:
        default = time.default.partition("::")[0].strip()
        yield f"{time.name} has the default {default}, which may stand for an unprocessed message"
    elif time and rows.placeholder_time is not None:
        yield f"{time.name} is {rows.placeholder_time!r} in some rows, which may stand for unprocessed messages"


def exact_key_type(table: Table, column: Column) -> KeyType | None:
    """Return the key type whose generated column equals `column`, if there is one."""
    if _insensitive_collation(table, column):
        return None
    # CHAR(32) on SQLite could hold any string, and BINARY(32) any hash.
    candidates = [KeyType(Kind.BIGINT)] if column.is_text else [KeyType(Kind.UUID), KeyType(Kind.BIGINT)]
    if column.length:
        candidates += [KeyType(kind, column.length) for kind in (Kind.STRING, Kind.ASCII, Kind.BYTES)]
    actual = _full_type(table, column).lower()
    return next((candidate for candidate in candidates if _generated_type(table, candidate) == actual), None)


def _column_obstacles(table: Table, roles: Roles) -> Iterator[str]:
    for column in roles.key:
        if holds_document(column):
            yield f"The message id is only a part of {column.name}"
        elif exact_key_type(table, column) is None:
            wanted = KeyType(Kind.BIGINT) if column.is_integer else KeyType(Kind.STRING, column.length or 255)
            yield f"{column.name} is {_full_type(table, column)}, not a type such as {_generated_type(table, wanted)}"
    if roles.consumer and not _holds_consumers(table, roles.consumer):
        actual = _full_type(table, roles.consumer)
        yield f"{roles.consumer.name} is {actual}, not {_generated_type(table, CONSUMER_TYPE)} or wider"
    for column in filter(None, (*roles.dedup_columns, roles.received_at)):
        if column.nullable:
            yield f"{column.name} allows NULL"
    for column in roles.dedup_columns:
        if column.is_computed or column.is_identity:
            yield f"The database computes {column.name}, so a marker could not set it"
        if column.domain:
            yield f"{column.name} has the domain {column.domain}, whose constraints could reject new markers"
    for column in filter(None, (roles.received_at, roles.processed_at)):
        if column.type not in _UTC_TYPES[table.dialect]:
            yield f"{column.name} is {column.type}, not {_UTC_TYPES[table.dialect][0]}"
    for column in roles.others(table):
        if table.dialect is Dialect.SQLITE:
            yield f"{column.name} would be lost when a migration rebuilds the table"
        elif not (column.nullable or column.default or column.is_identity or column.type == "rowversion"):
            yield f"{column.name} is required and has no default"


def _holds_consumers(table: Table, column: Column) -> bool:
    is_wide = column.length >= CONSUMER_TYPE.length
    if table.dialect is Dialect.MSSQL:
        return column.type == "nvarchar" and is_wide
    if table.dialect not in _COLLATED_DIALECTS and column.declared_type in ("text", "varchar"):
        return not _insensitive_collation(table, column)
    return is_wide and exact_key_type(table, column) == KeyType(Kind.STRING, column.length)


def _generated_type(table: Table, key_type: KeyType) -> str:
    return DATABASES[table.dialect].catalog_type(key_type).replace("character varying", "varchar")


def _full_type(table: Table, column: Column) -> str:
    if column.collation and (table.dialect in _COLLATED_DIALECTS or _insensitive_collation(table, column)):
        return f"{column.declared_type} collate {column.collation}"
    return column.declared_type


def _deduplicating_keys(table: Table, roles: Roles) -> list[UniqueKey]:
    names = {column.name for column in roles.dedup_columns}
    return [key for key in table.keys if key.columns and set(key.columns) <= names]


def _insensitive_collation(table: Table, column: Column) -> str:
    """Describe the column's collation if it ignores case, and otherwise return an empty string."""
    if column.type == "citext":
        return column.type
    if column.is_text and not column.collation and table.dialect in _COLLATED_DIALECTS:
        return "unless the database's default was changed"
    if table.dialect is Dialect.POSTGRESQL:
        return column.collation if column.collation in table.nondeterministic_collations else ""
    return column.collation if re.search("_ci(_|$)|^nocase$", column.collation.lower()) else ""
