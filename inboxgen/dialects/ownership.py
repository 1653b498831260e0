"""How a migration tells its own objects from others that have the same name.

A step that is skipped on a second run would also be skipped for another application's object, which a downgrade drops.
Such steps are preceded by conflict queries. Each returns at most one row, with a description such as `Table orders`
if another object has the name, and otherwise NULL.

An interrupted run or `create_all()` may have created the object, so it counts as the migration's if these match:

- a dead-letter, outbox or version table: its columns and unique keys. SQLite compares collations only in keys;
- a key column: its type, collation, nullability and backfill;
- other columns, except on SQLite: the type, collation, nullability and default of all that the migration adds. A
  fingerprint, result or extra column must also be empty, except in an adoption or together with the claims' columns;
- an index or unique key: its table, columns, uniqueness and predicate;
- a view or synonym: its table and columns, or on SQL Server the synonym's table or a comment in the view;
- the marker table, only on MySQL and MariaDB and not in a standalone inbox: its definition and comment, with no rows.
"""

import re
from abc import abstractmethod
from collections.abc import Sequence
from dataclasses import dataclass

from inboxgen.dialects.adoption import Value
from inboxgen.dialects.database import Database
from inboxgen.dialects.layout import indented
from inboxgen.model import Inbox
from inboxgen.model.indexes import TableIndex

# This follows the description. MySQL shows 200 characters of both.
NAME_IS_TAKEN = "already exists, and this migration did not create it. Rename it, and run the migration again."
# Stands for a default that a catalog does not report as it was written, such as a binary one.
ANY_DEFAULT = "with default"

_COMPILED_TYPE = re.compile(r'(?P<type>.+?)(?: CHARACTER SET \w+)?(?: COLLATE "?(?P<collation>\w+)"?)?')


@dataclass(frozen=True, slots=True)
class ColumnDefinition:
    """A column. `ddl_type` includes any collation. `default` is a word, ANY_DEFAULT or empty."""

    name: str
    ddl_type: str
    is_nullable: bool
    default: str = ""

    @property
    def type(self) -> str:
        """The type in lower case, without its character set and collation."""
        return self._part("type").lower()

    @property
    def collation(self) -> str:
        """The collation, or "" if the column inherits one."""
        return self._part("collation")

    def _part(self, name: str) -> str:
        match = _COMPILED_TYPE.fullmatch(self.ddl_type)
        assert match
        return match[name] or ""


@dataclass(frozen=True, slots=True)
class TableDefinition:
    """A table in the inbox's schema. `unique_keys` has the name and the columns of each key but the primary one."""

    name: str
    columns: tuple[ColumnDefinition, ...]
    primary_key: tuple[str, ...]
    unique_keys: tuple[tuple[str, tuple[str, ...]], ...]
    comment: str = ""


class ChecksOwnership(Database):
    """Builds the conflict queries that every database needs, and the statements that run them."""

    @abstractmethod
    def abort_if_taken(self, description: str) -> list[str]:
        """Return the statements that fail with NAME_IS_TAKEN, unless the expression `description` is NULL."""

    @abstractmethod
    def table_conflict(self, inbox: Inbox, table: TableDefinition) -> str:
        """Return the conflict query for a table with other columns or unique keys."""

    @abstractmethod
    def index_conflict(self, inbox: Inbox, index: TableIndex) -> str:
        """Return the conflict query for `add_index` and `index_new_table`."""

    def unless_taken(self, conflicts: Sequence[str], statements: Sequence[str]) -> list[str]:
        """Return `statements` after a check that none of the conflict queries finds an object."""
        if not conflicts:
            return list(statements)
        queries = [f"-- Find other objects with the names that are needed.\n{conflicts[0]}", *conflicts[1:]]
        subqueries = ", ".join(f"(\n{indented(query)}\n)" for query in queries)
        description = f"COALESCE({subqueries})" if len(conflicts) > 1 else subqueries
        return [*self.abort_if_taken(description), *statements]

    def create_once(self, inbox: Inbox, name: str, ddl: str) -> list[str]:
        """Create the table `name` in the inbox's schema unless it exists. Check `table_conflict` first."""
        return [ddl.replace("CREATE TABLE ", "CREATE TABLE IF NOT EXISTS ", 1)]

    def index_new_table(self, inbox: Inbox, index: TableIndex) -> list[str]:
        """Create an index, unless it exists, on a table that has no writers yet. Check `index_conflict` first."""
        return self.add_index(inbox, index)

    def _type_in_catalog(self, column: ColumnDefinition) -> str:
        """Return the type and the collation as this database's conflict queries read them."""
        return f"{column.type} {column.collation}".strip()

    def _column_in_catalog(self, column: ColumnDefinition) -> str:
        parts = (column.name, self._type_in_catalog(column), "" if column.is_nullable else "not null", column.default)
        return " ".join(filter(None, parts))

    def _other_table(self, table: TableDefinition, actual: str, others: Sequence[str], exists: str = "") -> str:
        """Compare each `definition` of the query `actual` with the table's columns, and `others` such as its keys."""
        expected = [*map(self._column_in_catalog, table.columns), *others]
        differs = f"(COUNT(*) <> {len(expected)} OR {self._lacks_any(expected)})"
        return (
            f"SELECT CASE WHEN {exists or 'COUNT(*) > 0'}\nAND {differs}"
            f" THEN {self.name_literal(f'Table {table.name}')} END\nFROM (\n{indented(actual)}\n) AS actual"
        )

    def _other_columns(self, inbox: Inbox, columns: Sequence[ColumnDefinition], actual: str) -> str:
        """Compare each `name` and `definition` of the query `actual` with columns that one statement adds."""
        description = self.sentence(f"Column {inbox.table.name}.", Value("MIN(name)"))
        differs = self._lacks_any([self._column_in_catalog(column) for column in columns])
        return (
            f"SELECT CASE WHEN COUNT(*) > 0 AND {differs} THEN {description} END\n"
            f"FROM (\n{indented(actual)}\n) AS actual WHERE name IN ({self._names_of(columns)})"
        )

    def _lacks_any(self, definitions: Sequence[str]) -> str:
        listed = indented(",\n".join(map(self._definition_literal, definitions)))
        # Without ELSE, SQL Server would send a warning about NULL ahead of the error.
        return f"SUM(CASE WHEN definition IN (\n{listed}\n) THEN 1 ELSE 0 END) < {len(definitions)}"

    def _definition_literal(self, definition: str) -> str:
        return self.name_literal(definition)

    def _names_of(self, columns: Sequence[ColumnDefinition]) -> str:
        return ", ".join(self.name_literal(column.name) for column in columns)
