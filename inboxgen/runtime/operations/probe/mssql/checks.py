"""The checks of the tables and settings on SQL Server.

Without the permission VIEW DEFINITION, OBJECT_DEFINITION returns NULL, so the checks
that use it find nothing.
"""

from ..builder import CheckBuilder
from ..tables import Table
from ..templates import COLLIDING, Catalog, Scope, Template, with_table
from .server import SERVER_CHECKS

_OWN_TABLES = "(SELECT OBJECT_ID(path) FROM (VALUES {path_rows}) AS own (path))"
_UNIQUE_INDEXES = (
    "FROM sys.indexes WHERE object_id = OBJECT_ID({path}) AND is_unique = 1 "
    "AND is_disabled = 0"
)
_KEY_COLUMNS = """\
FROM sys.index_columns AS part
        WHERE part.object_id = indexes.object_id AND part.index_id = indexes.index_id
            AND key_ordinal > 0"""
# A column outside the key counts for more than the whole key.
_WORKING_KEYS = f"""\
{_UNIQUE_INDEXES}
    AND has_filter = 0 AND ignore_dup_key = 0 AND {{width}} = (
        SELECT SUM(IIF(COL_NAME(part.object_id, column_id) IN ({{parts}}), 1,
            {{width}} + 1)) {_KEY_COLUMNS})"""
# If an index has the key's name, it must be the one that works: the check for other
# keys skips it.
_KEY = f"""\
SELECT {{table}}, {{columns}}, COALESCE('has ' + named.name + CASE
    WHEN named.is_unique = 0 THEN ', which is not unique'
    WHEN named.is_disabled = 1 THEN ', which is disabled'
    WHEN named.has_filter = 1 THEN ', which is filtered'
    WHEN named.ignore_dup_key = 1 THEN ' with IGNORE_DUP_KEY'
    ELSE ' on other columns' END, 'has none')
FROM (SELECT 1 AS one) AS once
LEFT JOIN sys.indexes AS named ON named.object_id = OBJECT_ID({{path}})
    AND named.name = {{key}}
WHERE NOT EXISTS (SELECT 1 {_WORKING_KEYS}
    AND index_id = COALESCE(named.index_id, index_id))"""
_KEY_NAME = f"""\
SELECT {{table}}, name, {{key}} {_WORKING_KEYS}
    AND INDEXPROPERTY(object_id, {{key}}, 'IndexID') IS NULL"""
# The unique keys that would reject valid claims. Adoption revisions contain this text.
# A unique index treats NULLs as equal. A default's definition is NULL if the user may
# not view it.
PARTIAL_KEYS = """\
FROM sys.indexes WHERE object_id = OBJECT_ID({path})
AND is_unique = 1 AND is_disabled = 0 AND name <> {key} AND {width} > (
    SELECT COUNT(*) FROM sys.index_columns AS part
    WHERE part.object_id = indexes.object_id AND part.index_id = indexes.index_id
    AND key_ordinal > 0 AND COL_NAME(part.object_id, column_id) IN ({parts})
) AND NOT EXISTS ( -- another column that differs between claims
    SELECT 1 FROM sys.index_columns AS part JOIN (
        SELECT *, TRIM('()' FROM OBJECT_DEFINITION(default_object_id)) AS value \
FROM sys.columns
    ) AS other ON other.object_id = part.object_id AND other.column_id = part.column_id
    WHERE part.object_id = indexes.object_id AND part.index_id = indexes.index_id
    AND key_ordinal > 0 AND other.name NOT IN ({parts}) AND (
        indexes.has_filter = 1 OR other.name IN ({times})
        OR is_identity = 1 OR is_computed = 1 OR system_type_id = 189 -- rowversion
        OR default_object_id <> 0 AND (value IS NULL OR value <> 'NULL'
            AND value NOT LIKE '''%''' AND value NOT LIKE 'N''%''' \
AND value LIKE '%[^-.0-9]%')))"""
_OTHER_SIDE_KEYS = f"""\
SELECT {{table}}, name {_UNIQUE_INDEXES}
    AND {{width}} > (SELECT COUNT(*) {_KEY_COLUMNS}
            AND COL_NAME(part.object_id, column_id) IN ({{identifying}}))"""
_DIVERTING_TRIGGERS = f"""\
SELECT OBJECT_NAME(parent_id), 'trigger', triggers.name FROM sys.triggers AS triggers
JOIN sys.trigger_events AS events ON events.object_id = triggers.object_id
WHERE parent_id IN {_OWN_TABLES}
    AND events.type_desc = 'INSERT' AND is_instead_of_trigger = 1 AND is_disabled = 0"""
_DIVERTING_INDEXES = f"""\
SELECT OBJECT_NAME(object_id), 'IGNORE_DUP_KEY index', name FROM sys.indexes
WHERE object_id IN {_OWN_TABLES} AND ignore_dup_key = 1"""
# Triggers that log, or that maintain a timestamp, are harmless. This looks for a DELETE
# that is followed by the name of the trigger's own table, and for an assignment to a
# key column.
_CHANGING_TRIGGERS = f"""\
SELECT OBJECT_NAME(parent_id), name FROM sys.triggers
CROSS APPLY (SELECT UPPER(REPLACE(OBJECT_DEFINITION(object_id), '[', '')) AS body)
    AS source
WHERE parent_id IN {_OWN_TABLES} AND is_disabled = 0
    AND (body LIKE '%[^A-Z]AS[^A-Z]%DELETE%[^A-Z0-9_]' + UPPER(OBJECT_NAME(parent_id)) +
        '[^A-Z0-9_]%'
        OR EXISTS (SELECT 1 FROM (VALUES {{key_rows}}) AS keys (name)
            WHERE body LIKE '%[^A-Z]SET ' + UPPER(keys.name) + '[^A-Z0-9_]%'))"""
# An adopted table can have constraints on columns of its own. A CHECK on several
# columns has the column id 0.
_CONSTRAINTS = f"""\
SELECT DISTINCT OBJECT_NAME(table_id), 'the constraint ' + name, name FROM (
    SELECT parent_object_id AS table_id, parent_column_id AS column_id, name,
        is_disabled FROM sys.check_constraints
    UNION ALL SELECT part.parent_object_id, parent_column_id, name, is_disabled
    FROM sys.foreign_keys
    JOIN sys.foreign_key_columns AS part ON constraint_object_id = object_id
) AS found WHERE table_id IN {_OWN_TABLES} AND is_disabled = 0
    AND (table_id <> OBJECT_ID({{path}}) OR column_id = 0
        OR COL_NAME(table_id, column_id) IN ({{marker_columns}}))"""
_STATE_DEFAULT = """\
SELECT {table}, {name}, {value} FROM sys.columns
WHERE object_id = OBJECT_ID({path}) AND name = {name} AND (default_object_id = 0
    OR CHARINDEX(QUOTENAME({value}, ''''), OBJECT_DEFINITION(default_object_id)) = 0)"""
_LAGGING_IDENTITY = """\
SELECT {table}, 'is behind the highest id', highest
FROM (SELECT MAX({id_column}) AS highest
    FROM {inbox} WITH (READPAST, READCOMMITTEDLOCK)) AS ids
WHERE highest > IDENT_CURRENT({path})"""
_EXHAUSTED_IDENTITIES = f"""\
SELECT OBJECT_NAME(object_id), 'has reached its limit', highest
FROM sys.identity_columns
JOIN (VALUES (1, 255), (2, 32767), (4, 2147483647), (8, 9223372036854775807))
    AS limits (size, highest) ON size = max_length
WHERE object_id IN {_OWN_TABLES}
    AND CAST(last_value AS decimal(38)) >= highest"""
_DROP_KEY = (
    "ALTER TABLE {inbox} DROP CONSTRAINT IF EXISTS [{{1}}]; "
    "DROP INDEX IF EXISTS [{{1}}] ON {inbox}"
)

_CATALOG = Catalog(
    unique_keys="""\
SELECT name, name, COL_NAME(part.object_id, column_id)
FROM sys.indexes JOIN sys.index_columns AS part
    ON part.object_id = indexes.object_id AND part.index_id = indexes.index_id
WHERE part.object_id = OBJECT_ID({path}) AND is_unique = 1 AND is_disabled = 0
    AND key_ordinal > 0""",
    is_table="SELECT 1 FROM sys.tables WHERE object_id = OBJECT_ID({path})",
)

_TEMPLATES = (
    Template("key", _KEY, "{restore_key}", scope=Scope.KEYED_TABLE),
    Template(
        "key-name",
        _KEY_NAME,
        "DECLARE @key nvarchar(776) = {path} + N'.[{{1}}]'; "
        "EXEC sp_rename @key, {key}, N'INDEX'",
    ),
    Template(
        "collation",
        COLLIDING,
        "ALTER TABLE {inbox} ALTER COLUMN {column} {type} NOT NULL",
        scope=Scope.TEXT_KEY_COLUMN,
    ),
    Template("other-key", with_table(f"SELECT name\n{PARTIAL_KEYS}"), _DROP_KEY),
    Template("other-key", _OTHER_SIDE_KEYS, _DROP_KEY, scope=Scope.SIDE_TABLE),
    Template("diversion", _DIVERTING_TRIGGERS, "DROP TRIGGER {found_trigger}"),
    Template(
        "diversion",
        _DIVERTING_INDEXES,
        "ALTER INDEX [{{2}}] ON {found_table} SET (IGNORE_DUP_KEY = OFF)",
    ),
    Template("trigger", _CHANGING_TRIGGERS, "DROP TRIGGER {found_object}"),
    Template(
        "constraint", _CONSTRAINTS, "ALTER TABLE {found_table} DROP CONSTRAINT [{{2}}]"
    ),
    Template(
        "default",
        _STATE_DEFAULT,
        "Drop its default constraint, "
        "then run ALTER TABLE {inbox} ADD DEFAULT {value} FOR {column}",
        scope=Scope.STATE_COLUMN,
    ),
    Template(
        "unlogged",
        "SELECT name FROM sys.tables\n"
        f"WHERE object_id IN {_OWN_TABLES}\n"
        "    AND durability_desc = 'SCHEMA_ONLY'",
        "Rebuild the table with DURABILITY = SCHEMA_AND_DATA",
    ),
    Template(
        "sequence",
        _LAGGING_IDENTITY,
        "DBCC CHECKIDENT ({path}, RESEED)",
        scope=Scope.TABLE_WITH_ID,
    ),
    Template(
        "sequence",
        _LAGGING_IDENTITY,
        "DBCC CHECKIDENT ({path}, RESEED)",
        # The consumers may not read the outbox.
        only_if="SELECT 1 WHERE HAS_PERMS_BY_NAME({path}, 'OBJECT', 'SELECT') = 1",
        scope=Scope.OUTBOX_WITH_ID,
    ),
    Template(
        "sequence", _EXHAUSTED_IDENTITIES, "Make the id a bigint, or renumber the rows"
    ),
    Template(
        "durability",
        "SELECT 'DELAYED_DURABILITY', delayed_durability_desc FROM sys.databases\n"
        "WHERE database_id = DB_ID() AND delayed_durability_desc = 'FORCED'",
        "ALTER DATABASE CURRENT SET {{0}} = DISABLED",
    ),
    Template(
        "waiting",
        "SELECT 'LOCK_TIMEOUT', -1 WHERE @@LOCK_TIMEOUT = -1",
        "On each connection, run SET LOCK_TIMEOUT 5000",
    ),
)


class SQLServerChecks(CheckBuilder):
    """Builds an inbox's checks for SQL Server."""

    server_checks = SERVER_CHECKS
    templates = _TEMPLATES
    catalog = _CATALOG
    quotes = ("[", "]")

    def literal(self, name: str) -> str:
        """Add the prefix N, which keeps characters outside the database's code page."""
        return f"N{super().literal(name)}"

    def key_repair(self, table: Table, alter_column: str = "") -> str:
        """Drop the key first.

        A disabled index keeps its name, and an indexed column cannot change its
        collation.
        """
        path = self.path(table.name)
        name = self.quoted(table.key_name)
        statements = (
            "SET XACT_ABORT ON",
            "BEGIN TRANSACTION",
            f"ALTER TABLE {path} DROP CONSTRAINT IF EXISTS {name}",
            f"DROP INDEX IF EXISTS {name} ON {path}",
            alter_column,
            self.create_key(table),
            "COMMIT",
        )
        return "; ".join(filter(None, statements))
