"""Conflict queries for SQL Server."""

from collections.abc import Sequence

from inboxgen.dialects.alter import AltersInPlace, Names
from inboxgen.dialects.fragments import fragment
from inboxgen.dialects.layout import indented, message_lines
from inboxgen.dialects.mssql.blocks import sequence, when
from inboxgen.dialects.mssql.catalog import INDEX_COLUMNS, object_id, unicode
from inboxgen.dialects.ownership import ANY_DEFAULT, NAME_IS_TAKEN, ColumnDefinition, TableDefinition
from inboxgen.model import DedupKey, Inbox, KeyColumn, Uniqueness
from inboxgen.model.indexes import TableIndex
from inboxgen.names import default_name


class Ownership(AltersInPlace):
    """Finds other objects that have the names of a migration's on SQL Server."""

    def abort_if_taken(self, description: str) -> list[str]:
        message = "\n    + ".join(map(unicode, (" ", *message_lines(NAME_IS_TAKEN))))
        check = sequence(
            f"DECLARE @taken nvarchar(2048) = {description}",
            f"DECLARE @taken_message nvarchar(2048) = @taken + {message}",
            when("@taken IS NOT NULL", "THROW 50003, @taken_message, 1"),
        )
        return [fragment("CHECK_NAMES", check)]

    def table_conflict(self, inbox: Inbox, table: TableDefinition) -> str:
        actual = (
            f"SELECT {self._column_definitions(inbox, table.name, table.columns)}\n"
            f"UNION ALL SELECT (\n{indented(INDEX_COLUMNS)}\n) FROM sys.indexes\n"
            f"WHERE object_id = {self._id_of(inbox, table.name)} AND is_unique = 1"
        )
        keys = [table.primary_key, *(columns for _, columns in table.unique_keys)]
        return self._other_table(table, actual, [", ".join(key) for key in keys])

    def column_conflict(self, inbox: Inbox, columns: Sequence[ColumnDefinition]) -> str:
        definitions = self._column_definitions(inbox, inbox.table.name, columns)
        return self._other_columns(inbox, columns, f"SELECT COLUMN_NAME AS name, {definitions}")

    def index_conflict(self, inbox: Inbox, index: TableIndex) -> str:
        has_columns = f"(\n{indented(INDEX_COLUMNS)}\n) = {unicode(', '.join(index.columns))}"
        is_ours = indented(f"type = 2 AND is_unique = 0 AND has_filter = 0 AND {has_columns}")
        return self._other_index(inbox, index.table, index.name, is_ours)

    def key_conflicts(self, inbox: Inbox, key: DedupKey) -> list[str]:
        conflicts = [self._other_index(inbox, inbox.table.name, key.name, f"    {self.is_key(inbox, key)}")]
        if key.uniqueness is Uniqueness.CONSTRAINT:
            is_ours = f"type = 'UQ' AND parent_object_id = {self._id_of(inbox, inbox.table.name)}"
            conflicts.append(self._other_object(inbox, key.name, is_ours))
        return conflicts

    def default_conflicts(self, inbox: Inbox, column: KeyColumn) -> list[str]:
        is_ours = (
            "object_id IN (\n    SELECT default_object_id FROM sys.columns\n"
            f"    WHERE object_id = {self._id_of(inbox, inbox.table.name)} AND name = {unicode(column.column)}\n)"
        )
        return [self._other_object(inbox, default_name(inbox.table.name, column.column), is_ours)]

    def move_conflicts(self, old: Inbox, new: Inbox, renamed: Names) -> list[str]:
        """Find a new name that exists next to the old one."""
        source, target = (object_id(self.table_name(inbox), "U") for inbox in (old, new))
        renames = [("Column", "sys.columns", names) for names in renamed]
        renames.append(("Index", "sys.indexes", (old.dedup.name, new.dedup.name)))
        return [
            f"SELECT {unicode(f'Table {new.table.name}')} WHERE {source} <> {target}",
            *(
                f"SELECT {unicode(f'{kind} {after}')} FROM {view} WHERE object_id = {source}\n"
                f"AND name IN ({unicode(before)}, {unicode(after)}) HAVING COUNT(*) = 2"
                for kind, view, (before, after) in renames
                if before != after
            ),
        ]

    def _other_index(self, inbox: Inbox, table: str, name: str, is_ours: str) -> str:
        return (
            f"SELECT {unicode(f'Index {name}')} FROM sys.indexes\n"
            f"WHERE object_id = {self._id_of(inbox, table)} AND name = {unicode(name)} AND NOT (\n{is_ours}\n)"
        )

    def _other_object(self, inbox: Inbox, name: str, is_ours: str) -> str:
        """Find an object with a constraint's name, which must be unique in the schema."""
        return (
            f"SELECT {unicode(f'Object {name}')} FROM sys.objects WHERE name = {unicode(name)}\n"
            f"AND SCHEMA_NAME(schema_id) = OBJECT_SCHEMA_NAME({self._id_of(inbox, inbox.table.name)})\n"
            f"AND NOT ({is_ours})"
        )

    def _column_definitions(self, inbox: Inbox, table: str, columns: Sequence[ColumnDefinition]) -> str:
        """Return a query for the `definition` of each column, without the word SELECT."""
        parts = ["COLUMN_NAME COLLATE DATABASE_DEFAULT, DATA_TYPE, CHARACTER_MAXIMUM_LENGTH"]
        if collated := [column for column in columns if column.collation]:
            parts.append(f"IIF(COLUMN_NAME IN ({self._names_of(collated)}), COLLATION_NAME, NULL)")
        parts.append("IIF(IS_NULLABLE = 'NO', 'not null', NULL)")
        if any(column.default == ANY_DEFAULT for column in columns):
            parts.append(f"IIF(COLUMN_DEFAULT IS NULL, NULL, {unicode(ANY_DEFAULT)})")
        elif any(column.default for column in columns):
            parts.append("TRIM('('')' FROM REPLACE(COLUMN_DEFAULT, '(N''', ''))")
        listed = indented(",\n".join(parts))
        return (
            f"CONCAT_WS(' ',\n{listed}\n) AS definition FROM INFORMATION_SCHEMA.COLUMNS\n"
            f"WHERE TABLE_NAME = {unicode(table)} AND TABLE_SCHEMA = OBJECT_SCHEMA_NAME({self._id_of(inbox, table)})"
        )

    def _id_of(self, inbox: Inbox, table: str) -> str:
        return f"OBJECT_ID({unicode(self.in_schema(inbox.table, table))})"

    def _type_in_catalog(self, column: ColumnDefinition) -> str:
        """CHARACTER_MAXIMUM_LENGTH is -1 for `max`, and NULL for a timestamp."""
        spelled = super()._type_in_catalog(column).replace("datetime2(7)", "datetime2").replace("(max)", "(-1)")
        return spelled.replace("(", " ").replace(")", "")
