"""System catalog queries for MySQL and MariaDB. Their triggers cannot silently discard a row, so none are checked."""

import re

from inboxgen.dialects.catalog import Lookup, Queries
from inboxgen.dialects.database import Database
from inboxgen.dialects.fragments import fragment
from inboxgen.dialects.layout import indented
from inboxgen.dialects.literals import text
from inboxgen.model import DedupKey, Inbox, KeyType
from inboxgen.runtime.operations.probe.mysql.checks import PARTIAL_KEYS

QUERIES = Queries(
    columns=(
        "    SELECT column_name AS name, CONCAT(\n"
        "        data_type, COALESCE(CONCAT('(', character_maximum_length, ')'), ''),\n"
        "        COALESCE(CONCAT(' collate ', collation_name), ''), IF(is_nullable = 'NO', ' not null', '')\n"
        "    ) AS type\n"
        "    FROM information_schema.columns WHERE table_schema = {schema} AND table_name = {table}"
    ),
    not_plain=Lookup(
        "table_name",
        "FROM information_schema.tables\n"
        "WHERE table_schema = {schema} AND table_name = {table}\n"
        "AND (table_type <> 'BASE TABLE' OR engine <> 'InnoDB')",
    ),
    other_key=Lookup(
        "index_name",
        "FROM information_schema.statistics\n"
        "WHERE table_schema = {schema} AND table_name = {table}\n"
        "AND index_name = {key} GROUP BY index_name\n"
        "HAVING MAX(non_unique) = 1 OR COUNT(sub_part) > 0 OR COUNT(column_name) < COUNT(*)\n"
        "OR CAST(GROUP_CONCAT(column_name ORDER BY seq_in_index SEPARATOR ', ') AS BINARY)\n"
        "    <> CAST({columns} AS BINARY)",
    ),
    unfilled=Lookup(
        "column_name",
        "FROM information_schema.columns\n"
        "WHERE table_schema = {schema} AND table_name = {table}\n"
        "AND column_name NOT IN ({written})\n"
        "AND (is_nullable = 'NO' OR column_name = {id}) AND column_default IS NULL\n"
        "AND extra NOT LIKE '%auto_increment%' AND extra NOT LIKE '%GENERATED%'",
    ),
    partial_keys=Lookup("index_name", PARTIAL_KEYS),
    is_utc_time="type LIKE 'datetime%'",
)


class Catalog(Database):
    """Inspects the table on MySQL and MariaDB."""

    queries = QUERIES
    catalog_time_type = "datetime(6)"
    default_schema_sql = "DATABASE()"

    def catalog_type(self, key: KeyType) -> str:
        return re.sub(r" character set \w+", "", super().catalog_type(key))

    def comparable(self, expression: str) -> str:
        return f"CAST({expression} AS BINARY)"

    def _has_key(self, inbox: Inbox, key: DedupKey) -> str:
        """Return the condition that the key exists.

        A different index with the same name does not match, so creating the key then fails instead of being skipped.
        """
        keys = self._list(
            inbox,
            "UNIQUE_KEYS",
            "CONCAT(index_name, ' ', GROUP_CONCAT(column_name ORDER BY seq_in_index))",
            "statistics",
            "AND NOT non_unique GROUP BY index_name",
            # Expressions have no column name, and column prefixes have a sub_part.
            "HAVING COUNT(column_name) = COUNT(*) AND COUNT(sub_part) = 0",
        )
        description = f"{key.name} {','.join(key.columns)}"
        return f"{fragment('NEW_KEY' if key == inbox.dedup else 'OLD_KEY', text(description))} IN {keys}"

    def _has_index(self, inbox: Inbox, name: str) -> str:
        return f"{text(name)} IN {self._list(inbox, 'INDEXES', 'index_name', 'statistics')}"

    def _has_column(self, inbox: Inbox, name: str) -> str:
        return f"{text(name)} IN {self._list(inbox, 'COLUMNS', 'column_name', 'columns')}"

    def _has_table(self, inbox: Inbox) -> str:
        """Return the condition that the name belongs to a base table."""
        return f"'BASE TABLE' IN {self._list(inbox, 'TABLE_TYPE', 'table_type', 'tables')}"

    def _has_view(self, inbox: Inbox) -> str:
        """Return the condition that the name belongs to a view."""
        return f"'VIEW' IN {self._list(inbox, 'TABLE_TYPE', 'table_type', 'tables')}"

    def _list(self, inbox: Inbox, name: str, value: str, view: str, *clauses: str) -> str:
        """Return a subquery for `value` in the table's rows of an information_schema view. `name` is its constant."""
        schema = text(inbox.table.schema) if inbox.table.schema else self.default_schema_sql
        lines = (
            f"SELECT {value} FROM information_schema.{view}",
            f"WHERE table_schema = {schema} AND table_name = {text(inbox.table.name)}",
            *clauses,
        )
        query = fragment(name, "\n".join(lines))
        return f"(\n{indented(query)}\n)"


def negated(condition: str) -> str:
    """Return the opposite of one of the catalog's conditions."""
    return condition.replace(" IN (", " NOT IN (", 1)


def encoded_string(value: str) -> str:
    """Return an expression for `value` in hexadecimal, which needs no escaping."""
    return f"_utf8mb4 X'{value.encode().hex()}'"
