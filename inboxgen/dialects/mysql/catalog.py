"""System catalog queries for MySQL and MariaDB. Their triggers cannot silently discard a row, so none are checked."""

from __future__ import annotations

import re

from inboxgen.dialects.catalog import Queries
from inboxgen.dialects.database import Database
from inboxgen.dialects.literals import text
from inboxgen.model import DedupKey, Inbox, KeyType

QUERIES = Queries(
    columns=(
        "    SELECT column_name AS name, CONCAT(\n"
        "        data_type, COALESCE(CONCAT('(', character_maximum_length, ')'), ''),\n"
        "        COALESCE(CONCAT(' collate ', collation_name), ''), IF(is_nullable = 'NO', ' not null', '')\n"
        "    ) AS type\n"
        "    FROM information_schema.columns WHERE table_schema = {schema} AND table_name = {table}"
    ),
    not_plain=(
        "SELECT table_type, engine FROM information_schema.tables\n"
        "WHERE table_schema = {schema} AND table_name = {table}\n"
        "    AND (table_type <> 'BASE TABLE' OR engine <> 'InnoDB')"
    ),
    other_key=(
        "SELECT index_name FROM information_schema.statistics\n"
        "WHERE table_schema = {schema} AND table_name = {table} AND index_name = {key}\n"
        "GROUP BY index_name\n"
        "HAVING MAX(non_unique) = 1 OR MAX(sub_part) IS NOT NULL OR MAX(column_name IS NULL) = 1\n"
        "    OR CAST(GROUP_CONCAT(column_name ORDER BY seq_in_index SEPARATOR ', ') AS BINARY)"
        " <> CAST({columns} AS BINARY)"
    ),
    unfilled=(
        "SELECT column_name FROM information_schema.columns\n"
        "WHERE table_schema = {schema} AND table_name = {table} AND column_name NOT IN ({written})\n"
        "    AND (is_nullable = 'NO' OR column_name = {id}) AND column_default IS NULL\n"
        "    AND extra NOT LIKE '%auto_increment%' AND extra NOT LIKE '%GENERATED%'"
    ),
    partial_keys=(
        "SELECT index_name FROM information_schema.statistics\n"
        "WHERE table_schema = {schema} AND table_name = {table} AND non_unique = 0 AND index_name <> {key}\n"
        "GROUP BY index_name\n"
        "HAVING COUNT(CASE WHEN column_name NOT IN ({parts}) THEN 1 END) = 0\n"
        "    AND COUNT(CASE WHEN sub_part IS NULL THEN column_name END) < {width}"
    ),
    zoned=(
        "SELECT column_name, column_type FROM information_schema.columns\n"
        "WHERE table_schema = {schema} AND table_name = {table} AND column_name IN ({times})\n"
        "    AND data_type <> 'datetime'"
    ),
    blocking_sessions=(
        "SELECT DISTINCT processlist_id, processlist_user, processlist_host, processlist_time\n"
        "FROM performance_schema.metadata_locks JOIN performance_schema.threads ON thread_id = owner_thread_id\n"
        "WHERE object_schema = {schema} AND object_name IN ({tables}) AND processlist_id <> CONNECTION_ID()\n"
        "ORDER BY processlist_time DESC"
    ),
    no_schema=(
        "SELECT {schema} FROM (SELECT 1 AS one) AS once\n"
        "WHERE NOT EXISTS (SELECT 1 FROM information_schema.schemata WHERE schema_name = {schema})"
    ),
)


class Catalog(Database):
    """Inspects the table on MySQL and MariaDB."""

    queries = QUERIES
    default_schema_sql = "DATABASE()"
    lock_timeouts = (1205,)

    def catalog_type(self, key: KeyType) -> str:
        return re.sub(r" character set \w+", "", super().catalog_type(key))

    def comparable(self, expression: str) -> str:
        return f"CAST({expression} AS BINARY)"

    def _has_key(self, inbox: Inbox, key: DedupKey) -> str:
        """Return the condition that the key exists.

        A different index with the same name does not match, so creating the key then fails instead of being skipped.
        """
        # Expressions and column prefixes yield NULL, so they never match a key column.
        parts = "GROUP_CONCAT(IF(sub_part IS NULL, column_name, NULL) ORDER BY seq_in_index)"
        having = (
            f"HAVING MAX(non_unique) = 0 AND COUNT(*) = {len(key.columns)} AND {parts} = {text(','.join(key.columns))}"
        )
        return self._exists(inbox, "statistics", f"index_name = {text(key.name)} {having}")

    def _has_table(self, inbox: Inbox) -> str:
        """Return the condition that the name belongs to a base table."""
        return self._exists(inbox, "tables", "table_type = 'BASE TABLE'")

    def _has_view(self, inbox: Inbox) -> str:
        """Return the condition that the name belongs to a view."""
        return self._exists(inbox, "tables", "table_type = 'VIEW'")

    def _has_column(self, inbox: Inbox, name: str) -> str:
        return self._exists(inbox, "columns", f"column_name = {text(name)}")

    def _exists(self, inbox: Inbox, view: str, condition: str) -> str:
        return f"EXISTS (SELECT 1 {self._from_where(inbox, view, condition)})"

    def _from_where(self, inbox: Inbox, view: str, condition: str) -> str:
        """Return the FROM and WHERE clauses that select the table's rows in an information_schema view."""
        schema = text(inbox.table.schema) if inbox.table.schema else self.default_schema_sql
        return (
            f"FROM information_schema.{view} WHERE table_schema = {schema}"
            f" AND table_name = {text(inbox.table.name)} AND {condition}"
        )


def encoded_string(value: str) -> str:
    """Return an expression for `value` in hexadecimal, which needs no escaping."""
    return f"_utf8mb4 X'{value.encode().hex()}'"
