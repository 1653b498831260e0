"""Conflict queries for PostgreSQL, where tables, views, sequences and indexes share one namespace."""

import re
from collections.abc import Sequence

from inboxgen.dialects.alter import AltersInPlace
from inboxgen.dialects.fragments import fragment
from inboxgen.dialects.layout import continued_literal, indented
from inboxgen.dialects.literals import text
from inboxgen.dialects.ownership import ANY_DEFAULT, NAME_IS_TAKEN, ColumnDefinition, TableDefinition
from inboxgen.dialects.postgresql.blocks import block, when
from inboxgen.dialects.steps import OutsideTransaction
from inboxgen.model import DedupKey, Inbox, Uniqueness
from inboxgen.model.indexes import TableIndex
from inboxgen.model.partitions import partition_prefix

# An index's columns, options and predicate, without the quotes and parentheses that the server adds or removes.
_INDEX_DEFINITION = """translate(split_part(pg_get_indexdef(indexrelid), ' USING ', 2), '"()', '')"""


class Ownership(AltersInPlace):
    """Finds other objects that have the names of a migration's on PostgreSQL."""

    def abort_if_taken(self, description: str) -> list[str]:
        abort = f"RAISE USING MESSAGE = _taken || ' ' ||\n{indented(continued_literal(NAME_IS_TAKEN))};"
        check = block(when("_taken IS NOT NULL", abort), variables=[f"_taken text := {description};"])
        return [fragment("CHECK_NAMES", check)]

    def unless_taken(self, conflicts: Sequence[str], statements: Sequence[str]) -> list[str]:
        """Check again after a build, so that a client that continues after an error cannot record the revision."""
        check = super().unless_taken(conflicts, [])
        builds = [number for number, sql in enumerate(statements) if isinstance(sql, OutsideTransaction)]
        if not builds:
            return [*check, *statements]
        after_builds = builds[-1] + 1
        return [*check, *statements[:after_builds], *check, *statements[after_builds:]]

    def table_conflict(self, inbox: Inbox, table: TableDefinition) -> str:
        path = text(self.in_schema(inbox.table, table.name))
        if not inbox.table.schema:  # CREATE TABLE ignores the rest of the search path.
            path = f"quote_ident(current_schema()) || '.' || {path}"
        oid = f"to_regclass({path})"
        actual = (
            f"SELECT {_column_definitions(oid, table.columns)}\n"
            f"UNION ALL SELECT {_INDEX_DEFINITION}\nFROM pg_index WHERE indisunique AND indrelid = {oid}"
        )
        keys = [table.primary_key, *(columns for _, columns in table.unique_keys)]
        return self._other_table(table, actual, [_index_in_catalog(key) for key in keys], f"{oid} IS NOT NULL")

    def column_conflict(self, inbox: Inbox, columns: Sequence[ColumnDefinition]) -> str:
        definitions = _column_definitions(self._oid(inbox, inbox.table.name), columns)
        return self._other_columns(inbox, columns, f"SELECT attname::text AS name, {definitions}")

    def index_conflict(self, inbox: Inbox, index: TableIndex) -> str:
        return self._other_relation(inbox, index, "NOT indisunique")

    def index_new_table(self, inbox: Inbox, index: TableIndex) -> list[str]:
        return [f"CREATE INDEX IF NOT EXISTS {self.index_definition(inbox, index)}"]

    def key_conflicts(self, inbox: Inbox, key: DedupKey) -> list[str]:
        index = TableIndex(key.name, inbox.table.name, key.columns)
        constraint = self._constraint(inbox, key.name)
        if key.uniqueness is Uniqueness.CONSTRAINT:
            constraint += " AND contype <> 'u'"
        return [self._other_relation(inbox, index, "indisunique AND indimmediate"), constraint]

    def adopted_key_conflicts(self, inbox: Inbox) -> list[str]:
        index = TableIndex(inbox.dedup.name, inbox.table.name, inbox.dedup.columns)
        conflicts = [f"{self._other_relation(inbox, index, 'indisunique')} AND indisvalid IS NOT TRUE"]
        if inbox.uniqueness is Uniqueness.CONSTRAINT:
            conflicts.append(f"{self._constraint(inbox, index.name)} AND contype NOT IN ('p', 'u')")
        return conflicts

    def _constraint(self, inbox: Inbox, name: str) -> str:
        return (
            "SELECT 'Constraint ' || conname FROM pg_constraint\n"
            f"WHERE conrelid = {self._oid(inbox, inbox.table.name)} AND conname = {text(name)}"
        )

    def _other_relation(self, inbox: Inbox, index: TableIndex, is_same_kind: str) -> str:
        """Accept an invalid index of the same definition, which an interrupted build leaves."""
        table = self._oid(inbox, index.table)
        has_name = f"relname = {text(index.name)}"
        is_on_table = f"indrelid = {table}"
        if inbox.table.partitioning and index.table == inbox.table.name:
            has_name = f"({has_name} OR rtrim(relname, '0123456789') = {text(partition_prefix(index.name))})"
            is_on_table = f"pg_partition_root(indrelid) = {table}"
        definition = f"replace({_INDEX_DEFINITION}, '::text', '')" if index.where else _INDEX_DEFINITION
        expected = continued_literal(_index_in_catalog(index.columns, index.where))
        is_ours = f"{is_on_table} AND {is_same_kind}\nAND {definition} = {expected}"
        return (
            "SELECT 'Relation ' || min(relname::text)\n"
            f"FROM pg_class LEFT JOIN pg_index ON indexrelid = oid\nWHERE {has_name} AND relnamespace = (\n"
            f"    SELECT relnamespace FROM pg_class WHERE oid = {self._oid(inbox, inbox.table.name)}\n"
            f") AND (\n{indented(is_ours)}\n) IS NOT TRUE"
        )

    def _oid(self, inbox: Inbox, table: str) -> str:
        return f"to_regclass({text(self.in_schema(inbox.table, table))})"

    def _type_in_catalog(self, column: ColumnDefinition) -> str:
        return super()._type_in_catalog(column).replace("varchar", "character varying")


def _column_definitions(table_oid: str, columns: Sequence[ColumnDefinition]) -> str:
    """Return a query for the `definition` of each column, without the word SELECT."""
    parts = "attname, format_type(atttypid, atttypmod),\nnullif(collname, 'default'), "
    parts += "CASE WHEN attnotnull THEN 'not null' END"
    source = "pg_attribute LEFT JOIN pg_collation ON oid = attcollation"
    if any(column.default == ANY_DEFAULT for column in columns):
        parts += f",\nCASE WHEN atthasdef THEN {text(ANY_DEFAULT)} END"
    elif any(column.default for column in columns):
        parts += ",\nbtrim(split_part(pg_get_expr(adbin, adrelid), '::', 1), '''')"
        source += "\nLEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum"
    return (
        f"concat_ws(' ',\n{indented(parts)}\n) AS definition\nFROM {source}\n"
        f"WHERE attrelid = {table_oid} AND attnum > 0 AND NOT attisdropped"
    )


def _index_in_catalog(columns: Sequence[str], where: str = "") -> str:
    predicate = f" WHERE {where}" if where else ""
    return re.sub(r'["()]', "", f"btree {', '.join(columns)}{predicate}")
