"""Direct the checks of the `probe` command at each of an inbox's tables.

A check can use these placeholders in addition to those of `Queries`:

- `{names}`: the names of all tables, as literals.
- `{path_rows}`, `{key_rows}`: their qualified names, and the names of their key columns, as rows for VALUES.
- `{side_paths}`: the qualified names of the side tables, as literals that each follow a comma.
- `{name_pattern}`, `{key_pattern}`, `{marker_pattern}`: regular expressions for the name of a table, of a key column of
  any table, and of a marker column.
- `{marker_columns}`: the marker columns as literals.
- `{found_table}`, `{found_object}`: the row's first and second value, quoted and in the inbox's schema.
- `{key_name}`: the quoted name of the table's key.
- `{identifying}`: the columns of the table's key, and its id if it has one, as literals.
- `{restore_key}`: the SQL that creates the table's key.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from enum import Enum, auto

from inboxgen.dialects.catalog import Probe
from inboxgen.dialects.database import Database
from inboxgen.dialects.literals import text
from inboxgen.model import ENTITY_TYPE, Inbox, KeyColumn, Kind, Uniqueness


class Scope(Enum):
    """What a check is repeated for."""

    TABLE = auto()
    SIDE_TABLE = auto()
    TABLE_WITH_ID = auto()
    # These two add the placeholders `{name}` and `{column}`, and others that describe the column.
    TEXT_KEY_COLUMN = auto()
    STATE_COLUMN = auto()


@dataclass(frozen=True, slots=True)
class RepeatedProbe(Probe):
    """A check that takes one query per table or column. In a plain `Probe`, `{table}` is the marker table."""

    scope: Scope = Scope.TABLE


@dataclass(frozen=True, slots=True)
class _CheckedTable:
    """One of the inbox's tables.

    Attributes:
        inbox: An inbox whose marker table has this table's name, id and unique key, for `Database.format_query`.
        key_columns: The columns whose collation decides which messages or entities are equal.
        has_id: Whether rows have a generated id. Otherwise, the unique key is the primary key.
    """

    inbox: Inbox
    key_columns: tuple[KeyColumn, ...] = ()
    has_id: bool = True


def format_probe(probe: Probe, inbox: Inbox, database: Database, **extra: str) -> Iterator[Probe]:
    """Yield `probe` with its placeholders replaced, once for each table or column in its scope."""
    tables = list(_tables(inbox))
    shared = _shared_placeholders(inbox, tables, database) | extra
    for table, own in _repetitions(probe, tables, database):
        create_key = _create_key(table, database)
        identifying = [*table.inbox.dedup_columns, *([table.inbox.table.id] if table.has_id else [])]
        placeholders = shared | own
        placeholders["key_name"] = database.quoted(table.inbox.dedup.name)
        placeholders["identifying"] = ", ".join(map(database.name_literal, identifying))
        placeholders["restore_key"] = database.key_repair(table.inbox, create_key)
        query, fix, only_if = (
            database.format_query(template, table.inbox, **placeholders)
            for template in (probe.query, probe.fix, probe.only_if)
        )
        if probe.name == "collation":
            fix = database.key_repair(table.inbox, create_key, fix)
        yield Probe(probe.name, query, fix, only_if)


def with_table(query: str) -> str:
    """Return `query` with the table's name as its first column."""
    return f"SELECT {{table}}, found.* FROM (\n{query}\n) AS found"


def _tables(inbox: Inbox) -> Iterator[_CheckedTable]:
    """Yield the marker table first. A deduplication key is the key columns followed by `table.consumer`."""
    yield _CheckedTable(inbox, inbox.key)
    if letters := inbox.dead_letter_table:
        names = replace(
            inbox.table, name=letters.name, id=letters.id, consumer=letters.identity, dedup_key=letters.identity_key
        )
        yield _CheckedTable(replace(inbox, table=names, key=(), uniqueness=Uniqueness.CONSTRAINT))
    if versions := inbox.version_table:
        names = replace(inbox.table, name=versions.name, consumer=versions.entity, dedup_key=versions.primary_key)
        consumer = KeyColumn("consumer", versions.consumer, inbox.consumer_type)
        entity = KeyColumn("entity", versions.entity, ENTITY_TYPE)
        yield _CheckedTable(replace(inbox, table=names, key=(consumer,)), (entity,), has_id=False)


def _repetitions(
    probe: Probe, tables: list[_CheckedTable], database: Database
) -> list[tuple[_CheckedTable, dict[str, str]]]:
    """Return the table and the column's placeholders for each repetition of `probe`."""
    markers, *side_tables = tables
    if not isinstance(probe, RepeatedProbe):
        return [(markers, {})]
    match probe.scope:
        case Scope.TABLE:
            return [(table, {}) for table in tables]
        case Scope.SIDE_TABLE:
            return [(table, {}) for table in side_tables]
        case Scope.TABLE_WITH_ID:
            return [(table, {}) for table in tables if table.has_id]
        case Scope.TEXT_KEY_COLUMN:
            return [
                (table, _collation_placeholders(table, column, database))
                for table in tables
                for column in table.key_columns
                if column.type.kind in (Kind.STRING, Kind.ASCII)
            ]
        case Scope.STATE_COLUMN:
            return [
                (
                    markers,
                    {
                        "name": database.name_literal(state.column),
                        "column": database.quoted(state.column),
                        "value": text(state.default),
                    },
                )
                for state in markers.inbox.claim_columns
                if state.field == "state"
            ]


def _shared_placeholders(inbox: Inbox, tables: list[_CheckedTable], database: Database) -> dict[str, str]:
    names = [table.inbox.table.name for table in tables]
    paths = [database.name_literal(database.table_name(table.inbox)) for table in tables]
    # The outbox has no deduplication key, so only the checks that cover all tables at once apply to it.
    if outbox := inbox.outbox_table:
        names.append(outbox.name)
        paths.append(database.name_literal(database.in_schema(inbox.table, outbox.name)))
    key_columns = dict.fromkeys(column for table in tables for column in table.inbox.dedup_columns)
    return {
        "names": ", ".join(map(database.name_literal, names)),
        "key_rows": ", ".join(f"({database.name_literal(column)})" for column in key_columns),
        "side_paths": "".join(f", {path}" for path in paths[1:]),
        "path_rows": ", ".join(f"({path})" for path in paths),
        "name_pattern": _pattern(names),
        "key_pattern": _pattern(key_columns),
        "marker_pattern": _pattern(inbox.spec_columns),
        "marker_columns": ", ".join(map(database.name_literal, inbox.spec_columns)),
        "found_table": database.in_schema(inbox.table, "{0}"),
        "found_object": database.in_schema(inbox.table, "{1}"),
    }


def _pattern(names: Iterable[str]) -> str:
    """Return a regular expression for any of `names`, which needs no escaping in a literal.

    Punctuation becomes a wildcard for one or two characters, because SQL doubles a quote inside a quoted name.
    """
    return "|".join(re.sub(r"[^\w ]", "..?", name) for name in names)


def _collation_placeholders(table: _CheckedTable, column: KeyColumn, database: Database) -> dict[str, str]:
    ignores_trailing_spaces = column.type.kind in database.ignores_trailing_spaces
    return {
        "name": database.name_literal(f"{table.inbox.table.name}.{column.column}"),
        "column": database.quoted(column.column),
        "type": database.column_type(column.type),
        "blank": "" if ignores_trailing_spaces else "\n    UNION ALL SELECT 'order', 'order '",
    }


def _create_key(table: _CheckedTable, database: Database) -> str:
    key = table.inbox.dedup
    path = database.table_name(table.inbox)
    name = database.quoted(key.name)
    columns = database.columns(key.columns)
    if database.is_embedded or (table.has_id and key.uniqueness is Uniqueness.INDEX):
        return f"CREATE UNIQUE INDEX {name} ON {path} ({columns})"
    return f"ALTER TABLE {path} ADD CONSTRAINT {name} {'UNIQUE' if table.has_id else 'PRIMARY KEY'} ({columns})"
