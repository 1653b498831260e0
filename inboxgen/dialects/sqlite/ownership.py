"""Conflict queries for SQLite. A revision is one transaction, so only `create_all()` can have done one of its steps."""

from collections.abc import Sequence

from inboxgen.dialects.alter import RebuildsTable
from inboxgen.dialects.fragments import fragment
from inboxgen.dialects.layout import message_lines
from inboxgen.dialects.literals import text
from inboxgen.dialects.ownership import NAME_IS_TAKEN, ColumnDefinition, TableDefinition
from inboxgen.dialects.sqlite.script import CHECK_TABLE
from inboxgen.model import Inbox
from inboxgen.model.indexes import TableIndex


class Ownership(RebuildsTable):
    """Finds other objects that have the names of a migration's on SQLite."""

    def abort_if_taken(self, description: str) -> list[str]:
        """Create a table to take the write lock first. After a read, SQLite would not wait for that lock."""
        message = "\n    || ".join(map(text, (" ", *message_lines(NAME_IS_TAKEN))))
        check = (
            "-- Fails with the message as an invalid JSON path, unless that is NULL.\n"
            f"CREATE TABLE {CHECK_TABLE} AS SELECT json_type('0', {description} || {message}) AS taken"
        )
        return [fragment("CHECK_NAMES", check), f"DROP TABLE {CHECK_TABLE}"]

    def table_conflict(self, inbox: Inbox, table: TableDefinition) -> str:
        actual = (
            "SELECT name || ' ' || lower(type) || IIF(\"notnull\", ' not null', '') AS definition\n"
            f"FROM pragma_table_xinfo({text(table.name)})\n"
            "UNION ALL SELECT (\n"
            "    SELECT group_concat(name) FROM pragma_index_xinfo(keys.name)\n"
            "    WHERE key AND coll = 'BINARY'\n"
            f') FROM pragma_index_list({text(table.name)}) AS keys WHERE "unique"'
        )
        keys = [columns for _, columns in table.unique_keys]
        if len(table.primary_key) > 1:  # An id is the rowid, which has no index.
            keys.append(table.primary_key)
        return self._other_table(table, actual, [",".join(key) for key in keys])

    def index_conflict(self, inbox: Inbox, index: TableIndex) -> str:
        name = text(index.name)
        return (
            f"SELECT {text(f'Index {index.name}')} FROM sqlite_master\n"
            f"WHERE name = {name} COLLATE NOCASE AND (\n"
            f"    tbl_name <> {text(index.table)} OR {text(','.join(index.columns))} IS NOT\n"
            f"    (SELECT group_concat(name) FROM pragma_index_info({name}))\n)"
        )

    def index_new_table(self, inbox: Inbox, index: TableIndex) -> list[str]:
        return [f"CREATE INDEX IF NOT EXISTS {self.index_definition(inbox, index)}"]

    def existing_column(self, table: str, names: Sequence[str]) -> str:
        return (
            f"SELECT {text(f'Column {table}.')} || MIN(name) FROM pragma_table_xinfo({text(table)})\n"
            f"WHERE name COLLATE NOCASE IN ({', '.join(map(text, names))})"
        )

    def _type_in_catalog(self, column: ColumnDefinition) -> str:
        """Leave out the collation, which the catalog reports only for indexes."""
        return column.type
