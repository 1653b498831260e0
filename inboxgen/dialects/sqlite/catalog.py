"""System catalog queries for SQLite."""

from __future__ import annotations

from inboxgen.dialects.catalog import Queries
from inboxgen.dialects.database import Database
from inboxgen.model import KeyType, Kind

QUERIES = Queries(
    columns=(
        "    SELECT name, LOWER(type) || CASE \"notnull\" WHEN 1 THEN ' not null' ELSE '' END AS type\n"
        "    FROM pragma_table_info({table})"
    ),
    not_plain=(
        "SELECT type, name FROM sqlite_master\n"
        "WHERE name = {table} COLLATE NOCASE\n"
        "    AND (type <> 'table' OR name <> {table} OR UPPER(sql) LIKE 'CREATE VIRTUAL%')"
    ),
    # Index names are case-insensitive and database-wide, so IF NOT EXISTS could match another table's index.
    other_key=(
        "SELECT name FROM sqlite_master\n"
        "WHERE type = 'index' AND name = {key} COLLATE NOCASE AND NOT EXISTS (\n"
        "    SELECT 1 FROM pragma_index_list({table}) AS kept\n"
        '    WHERE kept.name = {key} COLLATE NOCASE AND kept."unique" AND NOT kept.partial\n'
        "        AND {columns} COLLATE NOCASE =\n"
        "            (SELECT group_concat(COALESCE(name, ''), ', ') FROM pragma_index_info({key}))\n"
        "        AND NOT EXISTS (SELECT 1 FROM pragma_index_xinfo({key}) WHERE key AND coll <> 'BINARY')\n)"
    ),
    # Only the rowid auto-increments. A primary key that has its own index is not the rowid, which is the case for
    # WITHOUT ROWID tables and for descending or composite keys.
    unfilled=(
        "SELECT name FROM pragma_table_info({table})\n"
        'WHERE name NOT IN ({written}) AND ("notnull" OR name = {id}) AND dflt_value IS NULL\n'
        "    AND NOT (name = {id} AND pk = 1 AND LOWER(type) = 'integer'\n"
        "        AND NOT EXISTS (SELECT 1 FROM pragma_index_list({table}) WHERE origin = 'pk'))"
    ),
    partial_keys=(
        "SELECT name, (SELECT group_concat(COALESCE(name, 'an expression'), ', ') FROM pragma_index_info(kept.name))\n"
        'FROM pragma_index_list({table}) AS kept WHERE "unique" AND name <> {key}\n'
        "    AND NOT EXISTS (SELECT 1 FROM pragma_index_info(kept.name) WHERE name NOT IN ({parts}))\n"
        "    AND (SELECT COUNT(name) FROM pragma_index_xinfo(kept.name) WHERE key AND coll = 'BINARY') < {width}"
    ),
    insert_interceptors=(
        "SELECT name FROM sqlite_master\n"
        "WHERE type = 'trigger' AND tbl_name = {table} COLLATE NOCASE AND sql LIKE '%INSERT%ON%RAISE%(%IGNORE%)%'"
    ),
    # A column's collation is recorded only in the CREATE TABLE statement.
    collated=(
        "SELECT sql FROM sqlite_master\n"
        "WHERE type = 'table' AND name = {table} COLLATE NOCASE\n"
        "    AND (UPPER(sql) LIKE '%NOCASE%' OR UPPER(sql) LIKE '%RTRIM%')"
    ),
    foreign="SELECT name FROM pragma_table_info({table})\nWHERE name NOT IN ({id}, {written})",
)


class Catalog(Database):
    """Inspects the table on SQLite."""

    queries = QUERIES
    numbering = " (INTEGER PRIMARY KEY, and no WITHOUT ROWID)"

    def catalog_type(self, key: KeyType) -> str:
        return super().catalog_type(key).partition(" collate")[0]

    def length(self, kind: Kind, column: str) -> str:
        return f"LENGTH({column})"

    def has_non_ascii(self, column: str) -> str:
        return f"LENGTH(CAST({column} AS BLOB)) > LENGTH({column})"


def encoded_string(value: str) -> str:
    """Return an expression for `value` in hexadecimal, which needs no escaping."""
    return f"CAST(X'{value.encode().hex()}' AS TEXT)"
