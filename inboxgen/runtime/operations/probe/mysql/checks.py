"""The checks of the tables and settings on MySQL and MariaDB.

There is no `diversion` check, because their triggers cannot discard a row without
raising an error. The regular expressions have no backslashes, whose meaning in a
literal depends on `sql_mode`.
"""

from collections.abc import Sequence
from typing import ClassVar

from ..builder import CheckBuilder
from ..checks import Check
from ..templates import COLLIDING, Catalog, Scope, Template, with_table
from .server import SERVER_CHECKS

_INDEXES = (
    "FROM information_schema.statistics\n"
    "    WHERE table_schema = {schema} AND table_name = {table}"
)
_WORKING_KEYS = f"""\
    SELECT index_name {_INDEXES} AND non_unique = 0 GROUP BY index_name
    HAVING COUNT(*) = {{width}}
        AND SUM(column_name IN ({{parts}}) AND sub_part IS NULL) = {{width}}"""
# If an index has the key's name, it must be the one that works: the check for other
# keys skips it. The last value drops that index, to free the name.
_KEY = f"""\
SELECT {{table}}, {{columns}},
    COALESCE(CONCAT('has ', kind, ' ', {{key}}, ' (', parts, ')'), 'has none'),
    IF(parts IS NULL, '', CONCAT('DROP INDEX `', REPLACE({{key}}, '`', '``'), '`, '))
FROM (
    SELECT IF(MAX(non_unique) = 1, 'INDEX', 'UNIQUE') AS kind,
        GROUP_CONCAT(COALESCE(column_name, 'an expression'),
            COALESCE(CONCAT('(', sub_part, ')'), '')
            ORDER BY seq_in_index SEPARATOR ', ') AS parts
    {_INDEXES} AND index_name = {{key}}
) AS named WHERE NOT EXISTS (SELECT 1 FROM (
{_WORKING_KEYS}
) AS working WHERE parts IS NULL OR index_name = {{key}})"""
_KEY_NAME = f"""\
SELECT {{table}}, MIN(index_name), {{key}} FROM (
{_WORKING_KEYS}
) AS working HAVING SUM(index_name = {{key}}) = 0"""
# The unique keys that would reject valid claims. Adoption revisions contain this text.
# MySQL marks a default that is an expression in `extra`. MariaDB prints it with
# parentheses, and NULL as a word.
PARTIAL_KEYS = """\
FROM information_schema.statistics
WHERE table_schema = {schema} AND table_name = {table}
AND non_unique = 0 AND index_name <> {key}
GROUP BY index_name
HAVING COUNT(IF(column_name IN ({parts}) AND sub_part IS NULL, 1, NULL)) < {width}
AND (COUNT(column_name) = COUNT(*)  -- no expression
    OR COUNT(IF(column_name NOT IN ({parts}), 1, NULL)) = 0)
AND COUNT(IF(column_name NOT IN ({parts}) AND column_name NOT IN (
    -- the columns that have the same value in every claim
    SELECT column_name FROM information_schema.columns
    WHERE table_schema = {schema} AND table_name = {table}
    AND column_name NOT IN ({times}) AND extra NOT LIKE '%GENERATED%'
    AND column_default <> 'NULL' AND column_default NOT LIKE '%)'
), 1, NULL)) = 0"""
_OTHER_SIDE_KEYS = f"""\
SELECT {{table}}, index_name {_INDEXES} AND non_unique = 0 GROUP BY index_name
HAVING COUNT(CASE WHEN column_name IN ({{identifying}}) AND sub_part IS NULL THEN 1 END)
    < {{width}}"""
# A trigger cannot write to its own table, but it can assign to a key column.
_CHANGING_TRIGGERS = """\
SELECT event_object_table, trigger_name FROM information_schema.triggers
WHERE event_object_schema = {schema} AND event_object_table IN ({names})
    AND LOWER(action_statement) REGEXP
        LOWER('(set|,)[[:space:]]*new[.]`?({key_pattern})`?[[:space:]]*:?=')"""
# An adopted table can have constraints on columns of its own. Only MariaDB's
# check_constraints has table_name, which the natural join then includes.
_CONSTRAINTS = """\
SELECT table_name, CONCAT('the constraint ', constraint_name), constraint_name FROM (
    SELECT table_name, constraint_name, check_clause AS clause
    FROM information_schema.table_constraints
    NATURAL JOIN information_schema.check_constraints
    WHERE table_schema = {schema} AND constraint_schema = {schema}
    UNION ALL SELECT table_name, constraint_name, CONCAT('`', column_name, '`')
    FROM information_schema.key_column_usage
    WHERE table_schema = {schema} AND referenced_table_name IS NOT NULL
) AS found WHERE table_name IN ({names})
    AND (table_name <> {table} OR clause REGEXP '[`"]({marker_pattern})[`"]')"""
_STATE_DEFAULT = """\
SELECT {table}, {name}, {value} FROM information_schema.columns
WHERE table_schema = {schema} AND table_name = {table} AND column_name = {name}
    AND COALESCE(column_default, '') NOT IN ({value}, QUOTE({value}))"""
# MySQL caches auto_increment for up to a day, so the highest id is read as well.
_EXHAUSTED_IDS = """\
SELECT {table}, 'has reached its limit', highest FROM (
    SELECT ~0 >> (column_type NOT LIKE '%unsigned%') + CASE data_type
        WHEN 'tinyint' THEN 56 WHEN 'smallint' THEN 48
        WHEN 'mediumint' THEN 40 WHEN 'int' THEN 32 ELSE 0 END AS highest
    FROM information_schema.columns
    WHERE table_schema = {schema} AND table_name = {table} AND column_name = {id}
) AS id_type WHERE highest <= (SELECT MAX({id_column}) FROM {inbox}) OR highest <= (
    SELECT auto_increment FROM information_schema.tables
    WHERE table_schema = {schema} AND table_name = {table})"""
_DROP_INDEX = "ALTER TABLE {inbox} DROP INDEX `{{1}}`"

_CATALOG = Catalog(
    unique_keys=f"""\
SELECT index_name, index_name, column_name {_INDEXES} AND non_unique = 0""",
    is_table="""\
SELECT 1 FROM information_schema.tables
WHERE table_schema = {schema} AND table_name = {table} AND table_type <> 'VIEW'
""",
    # This needs a privilege on the whole table. With column grants, keys are hidden.
    require_visible_keys="SHOW CREATE TABLE {inbox}",
)

_TEMPLATES = (
    # In one statement, because a table without a key accepts every duplicate.
    Template(
        "key", _KEY, "ALTER TABLE {inbox} {{3}}{add_key}", scope=Scope.KEYED_TABLE
    ),
    Template(
        "key-name", _KEY_NAME, "ALTER TABLE {inbox} RENAME INDEX `{{1}}` TO {key_name}"
    ),
    Template(
        "collation",
        COLLIDING,
        "ALTER TABLE {inbox} MODIFY {column} {type} NOT NULL",
        scope=Scope.TEXT_KEY_COLUMN,
    ),
    Template(
        "other-key", with_table(f"SELECT index_name\n{PARTIAL_KEYS}"), _DROP_INDEX
    ),
    Template("other-key", _OTHER_SIDE_KEYS, _DROP_INDEX, scope=Scope.SIDE_TABLE),
    Template("trigger", _CHANGING_TRIGGERS, "DROP TRIGGER {found_object}"),
    Template(
        "constraint", _CONSTRAINTS, "ALTER TABLE {found_table} DROP CONSTRAINT `{{2}}`"
    ),
    Template(
        "default",
        _STATE_DEFAULT,
        "ALTER TABLE {inbox} ALTER {column} SET DEFAULT {value}",
        scope=Scope.STATE_COLUMN,
    ),
    Template(
        "engine",
        "SELECT table_name, IF(table_type = 'BASE TABLE', engine, table_type),\n"
        "    IF(table_type = 'SYSTEM VERSIONED', "
        "'DROP SYSTEM VERSIONING', 'ENGINE=InnoDB')\n"
        "FROM information_schema.tables\n"
        "WHERE table_schema = {schema} AND table_name IN ({names})\n"
        "    AND (table_type <> 'BASE TABLE' OR engine <> 'InnoDB')",
        "ALTER TABLE {found_table} {{2}}",
    ),
    Template(
        "sequence",
        _EXHAUSTED_IDS,
        "Renumber the rows, or run "
        "ALTER TABLE {inbox} MODIFY {id_column} BIGINT NOT NULL AUTO_INCREMENT",
        scope=Scope.TABLE_WITH_ID,
    ),
    Template(
        "sql-mode",
        "SELECT @@sql_mode FROM DUAL WHERE @@sql_mode NOT LIKE '%STRICT%'",
        "SET GLOBAL sql_mode = CONCAT(@@GLOBAL.sql_mode, ',STRICT_TRANS_TABLES')",
    ),
    Template(
        "durability",
        "SELECT 'innodb_flush_log_at_trx_commit', "
        "@@innodb_flush_log_at_trx_commit FROM DUAL\n"
        "WHERE @@innodb_flush_log_at_trx_commit <> 1",
        "SET GLOBAL {{0}} = 1",
    ),
    Template(
        "waiting",
        "SELECT 'innodb_lock_wait_timeout', @@innodb_lock_wait_timeout FROM DUAL\n"
        "WHERE @@innodb_lock_wait_timeout > 3600",
        "SET GLOBAL {{0}} = 5",
    ),
)


class MySQLChecks(CheckBuilder):
    """Builds an inbox's checks for MySQL."""

    server_checks: ClassVar[Sequence[Check]] = SERVER_CHECKS
    templates = _TEMPLATES
    catalog = _CATALOG
    quotes = ("`", "`")
    default_schema = "DATABASE()"
