"""Directs a database's checks at the tables of one inbox."""

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import ClassVar

from ...support.text import with_grantee
from .checks import Check
from .tables import Table, Tables, TextKey
from .templates import TRAILING_SPACE, Catalog, Scope, Template, text
from .texts import ADOPT_FIRST, APPLY_TYPE_CHANGE, UNLESS_NEWER

_MAKE_WRITABLE = "Make the database file and its directory writable"


@dataclass(frozen=True, kw_only=True)
class CheckBuilder:
    """Builds an inbox's checks. Each database has a subclass."""

    # The checks of the version and the topology, which need no table.
    server_checks: ClassVar[Sequence[Check]]
    templates: ClassVar[Sequence[Template]]
    catalog: ClassVar[Catalog]
    has_conflict_target: ClassVar[bool] = False  # The claim names the key's columns.
    quotes: ClassVar[tuple[str, str]] = ('"', '"')
    default_schema: ClassVar[str] = ""  # An expression, if the templates need one.
    can_add_constraints: ClassVar[bool] = True

    tables: Tables
    grants: str = ""  # The consumers' privileges. SQLite has none.
    deletes_markers: bool = False  # Whether those privileges include DELETE.
    text_keys: Sequence[TextKey] = ()
    # These are generated, because their SQL follows from the spec's rules.
    sweep_checks: Sequence[Check] = ()
    purge_checks: Sequence[Check] = ()
    adoption_checks: Sequence[Check] = ()

    def build(self) -> Iterator[Check]:
        """Yield the checks in the order in which they must run."""
        # These come first, because on a standby the privilege checks must be skipped.
        yield from self.server_checks
        for statement in self._empty_writes():
            yield Check(
                "rights", statement, with_grantee(self.grants) or _MAKE_WRITABLE
            )
        for template in self.templates:
            yield from self._repeat(template)
        yield from self.sweep_checks
        yield from self.layout_checks()
        yield from self.purge_checks
        yield from self.adoption_checks

    def marker_checks(self, name: str) -> Iterator[Check]:
        """Yield the checks from the templates with this name, for the markers only."""
        tables = replace(self.tables, dead_letters=None, versions=None, outbox=None)
        text_keys = [key for key in self.text_keys if key.table == tables.markers.name]
        builder = replace(self, tables=tables, text_keys=text_keys)
        for template in self.templates:
            if template.name == name:
                yield from builder._repeat(template)

    def marker_query(self, query: str) -> str:
        """Replace the placeholders in a query about the marker table."""
        values = self._table_placeholders(self.tables.markers)
        return query.format_map(values | self._inbox_placeholders())

    def layout_checks(self) -> Iterable[Check]:
        """Return the checks of partitions and shards, if the database has them."""
        return ()

    def fill(self, template: Template, table: Table, **extra: str) -> Check:
        """Replace the placeholders for `table`, for the whole inbox, and in `extra`."""
        values = self._table_placeholders(table) | self._inbox_placeholders() | extra
        texts = (template.query, template.fix, template.only_if)
        query, fix, only_if = (part.format_map(values) for part in texts)
        check = Check(template.name, query, fix, only_if)
        is_about_key = template.name in ("key", "key-name", "other-key")
        if is_about_key and table is self.tables.markers:
            return self._with_migrations(check)
        return check

    def quoted(self, name: str) -> str:
        """Quote an identifier."""
        opening, closing = self.quotes
        return opening + name.replace(closing, closing * 2) + closing

    def path(self, name: str) -> str:
        """Quote `name`, and qualify it with the inbox's schema if it has one."""
        if schema := self.tables.schema:
            return f"{self.quoted(schema)}.{self.quoted(name)}"
        return self.quoted(name)

    def literal(self, name: str) -> str:
        """Return a string literal for the name of a table, column or other object."""
        return text(name)

    def create_key(self, table: Table) -> str:
        """Return the statement that creates the table's unique key."""
        path = self.path(table.name)
        name = self.quoted(table.key_name)
        columns = self._columns(table.key)
        if table.key_is_index or not self.can_add_constraints:
            return f"CREATE UNIQUE INDEX {name} ON {path} ({columns})"
        return f"ALTER TABLE {path} {self._add_key(table)}"

    def key_repair(self, table: Table, alter_column: str = "") -> str:
        """Return the SQL that alters a key column, or else restores the unique key."""
        return alter_column or self.create_key(table)

    def _with_migrations(self, check: Check) -> Check:
        """Add the migrations that can explain why a check of the key fails."""
        tables = self.tables
        if check.name == "key" and tables.is_adopted:
            check = check._replace(fix=ADOPT_FIRST + check.fix)
        # A former key on the current columns can explain only another name.
        former_keys = tuple(
            key
            for key in tables.former_keys
            if check.name == "key-name" or set(key.columns) != set(tables.markers.key)
        )
        unique_keys = self.marker_query(self.catalog.unique_keys)
        return check._replace(former_keys=former_keys, unique_keys=unique_keys)

    def _add_key(self, table: Table) -> str:
        name = self.quoted(table.key_name)
        kind = "UNIQUE" if table.id or table.key_is_index else "PRIMARY KEY"
        return f"ADD CONSTRAINT {name} {kind} ({self._columns(table.key)})"

    def _empty_writes(self) -> Iterator[str]:
        """Yield statements that affect no rows, but need the consumers' privileges."""
        tables = self.tables
        yield self._empty_insert(tables.markers)
        if tables.updates_markers:
            yield self._empty_update(tables.markers)
        if self.deletes_markers:
            yield self._empty_delete(tables.markers)
        if tables.versions:
            yield self._empty_insert(tables.versions)
            yield self._empty_update(tables.versions)
        if tables.dead_letters:
            yield self._empty_insert(tables.dead_letters)
            yield self._empty_update(tables.dead_letters)
            yield self._empty_delete(tables.dead_letters)
        if tables.outbox and tables.outbox.inserted:
            # The consumers may not read this table.
            columns = self._columns(tables.outbox.inserted)
            nulls = ", ".join("NULL" for _ in tables.outbox.inserted)
            yield (
                f"INSERT INTO {self.path(tables.outbox.name)} ({columns})\n"
                f"SELECT {nulls} FROM {self.path(tables.markers.name)} WHERE 1 = 0"
            )

    def _empty_insert(self, table: Table) -> str:
        path = self.path(table.name)
        columns = self._columns(table.inserted)
        no_rows = f"SELECT {columns} FROM {path} WHERE 1 = 0"
        return f"INSERT INTO {path} ({columns})\n{no_rows}"

    def _empty_update(self, table: Table) -> str:
        column = self.quoted(table.inserted[0])
        return f"UPDATE {self.path(table.name)} SET {column} = {column} WHERE 1 = 0"

    def _empty_delete(self, table: Table) -> str:
        return f"DELETE FROM {self.path(table.name)} WHERE 1 = 0"

    def _repeat(self, template: Template) -> list[Check]:
        """Return a check for each table or column in the template's scope."""
        tables = self.tables
        keyed = tables.keyed
        match template.scope:
            case Scope.INBOX if template.name == "other-key":
                if tables.has_previous_key:
                    return []
                template = template._replace(fix=UNLESS_NEWER + template.fix)
                return [self.fill(template, tables.markers)]
            case Scope.INBOX:
                return [self.fill(template, tables.markers)]
            case Scope.KEYED_TABLE:
                return [self.fill(template, table) for table in keyed]
            case Scope.SIDE_TABLE:
                return [self.fill(template, table) for table in keyed[1:]]
            case Scope.TABLE_WITH_ID:
                return [self.fill(template, table) for table in keyed if table.id]
            case Scope.OUTBOX_WITH_ID:
                outbox = tables.outbox
                return [self.fill(template, outbox)] if outbox and outbox.id else []
            case Scope.TEXT_KEY_COLUMN:
                return [self._for_text_key(template, key) for key in self.text_keys]
            case Scope.STATE_COLUMN:
                return [self._for_state(template)] if tables.state_column else []

    def _for_text_key(self, template: Template, key: TextKey) -> Check:
        table = next(table for table in self.tables.keyed if table.name == key.table)
        check = self.fill(
            template,
            table,
            name=self.literal(f"{key.table}.{key.column}"),
            column=self.quoted(key.column),
            type=key.type,
            trailing_space="" if key.ignores_trailing_spaces else TRAILING_SPACE,
        )
        if key.changed_by:
            return check._replace(fix=APPLY_TYPE_CHANGE.format(revision=key.changed_by))
        return check._replace(fix=self.key_repair(table, check.fix))

    def _for_state(self, template: Template) -> Check:
        return self.fill(
            template,
            self.tables.markers,
            name=self.literal(self.tables.state_column),
            column=self.quoted(self.tables.state_column),
            value=text(self.tables.state_default),
        )

    def _table_placeholders(self, table: Table) -> dict[str, str]:
        id_column = self.quoted(table.id)
        id_limit = self.tables.id_limit
        identifying = [*table.key, table.id] if table.id else table.key
        return {
            # Literals, to compare with the catalog.
            "table": self.literal(table.name),
            "path": self.literal(self.path(table.name)),
            "id": self.literal(table.id),
            "key": self.literal(table.key_name),
            "key_path": self.literal(self.path(table.key_name)),
            "columns": self.literal(", ".join(table.key)),
            "parts": self._literals(table.key),
            "width": str(len(table.key)),
            "identifying": self._literals(identifying),
            # Identifiers and other SQL.
            "inbox": self.path(table.name),
            "id_column": id_column,
            "key_name": self.quoted(table.key_name),
            "own_ids": f" WHERE {id_column} < {id_limit}" if id_limit else "",
            "add_key": self._add_key(table),
            "restore_key": self.key_repair(table),
        }

    def _inbox_placeholders(self) -> dict[str, str]:
        tables = self.tables
        schema = tables.schema
        names = [table.name for table in tables.all]
        paths = [self.literal(self.path(name)) for name in names]
        keys = dict.fromkeys(column for table in tables.all for column in table.key)
        return {
            "schema": self.literal(schema) if schema else self.default_schema,
            "names": self._literals(names),
            "side_paths": "".join(f", {path}" for path in paths[1:]),
            "marker_columns": self._literals(tables.marker_columns),
            "times": self._literals(tables.marker_times),
            # Rows for VALUES.
            "path_rows": ", ".join(f"({path})" for path in paths),
            "key_rows": ", ".join(f"({self.literal(column)})" for column in keys),
            # Regular expressions.
            "name_pattern": _pattern(names),
            "key_pattern": _pattern(keys),
            "marker_pattern": _pattern(tables.marker_columns),
            # For a fix: the objects that a row's first three values name.
            "found_table": self.path("{0}"),
            "found_object": self.path("{1}"),
            "found_trigger": self.path("{2}"),
        }

    def _columns(self, names: Iterable[str]) -> str:
        return ", ".join(map(self.quoted, names))

    def _literals(self, names: Iterable[str]) -> str:
        return ", ".join(map(self.literal, names))


def _pattern(names: Iterable[str]) -> str:
    """Return a regular expression for any of `names`, which needs no escaping in SQL.

    Punctuation becomes a wildcard for one or two characters, because SQL doubles a
    quote inside a quoted name.
    """
    return "|".join(re.sub(r"[^\w ]", "..?", name) for name in names)
