"""The checks for SQLite."""

from .builder import CheckBuilder
from .checks import Check
from .templates import COLLIDING, Catalog, Scope, Template, with_table

# The first version with DROP COLUMN, which some migrations use.
_OLDEST_MINOR = 35
OLDEST_VERSION = f"3.{_OLDEST_MINOR}"

SERVER_CHECKS = (
    Check(
        "version",
        "SELECT sqlite_version()\n"
        f"WHERE CAST(substr(sqlite_version(), 3) AS INTEGER) < {_OLDEST_MINOR}\n"
        # In these releases, DROP COLUMN can corrupt the table.
        f"OR sqlite_version() GLOB '{OLDEST_VERSION}.[0-4]'",
        f"Upgrade to SQLite {OLDEST_VERSION}.5 or later",
    ),
)

# The key is matched by its columns, because SQLite generates the name of a constraint's
# index. The last value drops a faulty index, to free the key's name.
_KEY = """\
SELECT {table}, {columns}, COALESCE((
    SELECT 'has ' || sql FROM sqlite_master
    WHERE type = 'index' AND name = {key} COLLATE NOCASE
), 'has none'), COALESCE((
    SELECT printf('DROP INDEX "%w"; ', name) FROM pragma_index_list({table})
    WHERE name = {key} COLLATE NOCASE
), '') WHERE NOT EXISTS (
    SELECT 1 FROM pragma_index_list({table}) AS kept
    WHERE "unique" AND NOT partial AND (
        SELECT COUNT(*) = {width}
            AND SUM(name COLLATE NOCASE IN ({parts}) AND coll = 'BINARY') = {width}
        FROM pragma_index_xinfo(kept.name) WHERE key))"""
# The unique keys that would reject valid claims. Adoption revisions contain this text.
PARTIAL_KEYS = """\
FROM pragma_index_list({table}) AS kept
WHERE "unique" AND name <> {key} AND {width} > (
    SELECT COUNT(*) FROM pragma_index_xinfo(kept.name)
    WHERE key AND coll = 'BINARY' AND name IN ({parts})
) AND NOT EXISTS (  -- another column that differs between claims
    SELECT 1 FROM pragma_index_info(kept.name)
    JOIN pragma_table_xinfo({table}) USING (name)
    WHERE name NOT IN ({parts}) AND (
        name IN ({times}) OR dflt_value IS NULL
        OR UPPER(dflt_value) = 'NULL' OR dflt_value LIKE 'CURRENT%'
        OR dflt_value LIKE '%(%' OR kept.partial
        OR EXISTS (SELECT 1 FROM pragma_index_info(kept.name) WHERE name IS NULL)))"""
# Only an index from CREATE INDEX can be dropped, not that of a constraint.
_DROP_KEY = """CASE origin WHEN 'c' THEN printf('DROP INDEX "%w"', name)
    ELSE 'Rebuild the table without it' END"""
_OTHER_KEYS = with_table(f"SELECT name, {_DROP_KEY}\n{PARTIAL_KEYS}")
_OTHER_SIDE_KEYS = f"""\
SELECT {{table}}, name, {_DROP_KEY}
FROM pragma_index_list({{table}}) AS kept WHERE "unique"
    AND {{width}} > (SELECT COUNT(*) FROM pragma_index_info(kept.name)
        WHERE name IN ({{identifying}}))"""
_TRIGGERS = (
    "FROM sqlite_master\n"
    "WHERE type = 'trigger' AND tbl_name COLLATE NOCASE IN ({names})"
)
# Triggers that log, or that maintain a timestamp, are harmless. This looks for a DELETE
# from the trigger's own table, and for an UPDATE of a key column.
_CHANGING_TRIGGERS = f"""\
SELECT tbl_name, name {_TRIGGERS} AND EXISTS (
    SELECT 1 FROM (SELECT 'DELETE FROM ' || tbl_name AS start
        UNION SELECT 'UPDATE ' || tbl_name || '?*SET ' || part.name
        FROM pragma_index_list(tbl_name) AS kept, pragma_index_info(kept.name) AS part
        WHERE "unique")
    WHERE UPPER(REPLACE(REPLACE(sql, '"', ''), '`', '')) GLOB '*' || UPPER(start)
        || '[^A-Z0-9_]*')"""
# A CHECK is recorded only in the CREATE TABLE statement.
_CONSTRAINTS = """\
SELECT name, 'a CHECK constraint' FROM sqlite_master
WHERE type = 'table' AND name COLLATE NOCASE IN ({names})
    AND UPPER(sql) GLOB '*[^A-Z0-9_]CHECK[ (]*'
UNION SELECT name, 'a foreign key' FROM sqlite_master, pragma_foreign_key_list(name)
WHERE type = 'table' AND name COLLATE NOCASE IN ({names})
    AND (name <> {table} OR "from" IN ({marker_columns}))"""

_CATALOG = Catalog(
    unique_keys="""\
SELECT kept.name, kept.name, part.name
FROM pragma_index_list({table}) AS kept, pragma_index_info(kept.name) AS part
WHERE "unique" AND NOT partial""",
    is_table="""\
SELECT 1 FROM sqlite_master WHERE type = 'table' AND name = {table} COLLATE NOCASE""",
)

_TEMPLATES = (
    Template("key", _KEY, "{{3}}{restore_key}", scope=Scope.KEYED_TABLE),
    Template(
        "collation",
        COLLIDING,
        "Rebuild the table with {column} {type}",
        scope=Scope.TEXT_KEY_COLUMN,
    ),
    Template("other-key", _OTHER_KEYS, "{{2}}"),
    Template("other-key", _OTHER_SIDE_KEYS, "{{2}}", scope=Scope.SIDE_TABLE),
    Template(
        "diversion",
        f"SELECT tbl_name, 'trigger', name {_TRIGGERS}\n"
        "    AND sql LIKE '%INSERT%ON%RAISE%(%IGNORE%)%'",
        'DROP TRIGGER "{{2}}"',
    ),
    Template("trigger", _CHANGING_TRIGGERS, 'DROP TRIGGER "{{1}}"'),
    Template("constraint", _CONSTRAINTS, "Rebuild the table without it"),
    Template(
        "default",
        "SELECT {table}, {name}, {value} FROM pragma_table_info({table})\n"
        "WHERE name = {name} AND dflt_value IS NOT quote({value})",
        "Rebuild the table with that default",
        scope=Scope.STATE_COLUMN,
    ),
    Template(
        "sequence",
        "SELECT name, 'has reached its limit', seq FROM sqlite_sequence\n"
        "WHERE name IN ({names}) AND seq = 9223372036854775807",
        "Renumber the rows, and lower the table's value in sqlite_sequence",
        only_if="SELECT 1 FROM sqlite_master WHERE name = 'sqlite_sequence'",
    ),
    Template(
        "durability",
        "SELECT 'synchronous', 'OFF', 'FULL' "
        "FROM pragma_synchronous WHERE synchronous = 0\n"
        "UNION ALL SELECT 'journal_mode', 'OFF', 'WAL' "
        "FROM pragma_journal_mode WHERE journal_mode = 'off'",
        "On each connection, run PRAGMA {{0}} = {{2}}",
    ),
)


class SQLiteChecks(CheckBuilder):
    """Builds an inbox's checks for SQLite."""

    server_checks = SERVER_CHECKS
    templates = _TEMPLATES
    catalog = _CATALOG
    has_conflict_target = True
    can_add_constraints = False
