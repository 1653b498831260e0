"""System catalog queries for SQL Server."""

from inboxgen.dialects.catalog import Lookup, Queries
from inboxgen.dialects.database import Database
from inboxgen.dialects.fragments import fragment
from inboxgen.dialects.layout import exists, indented
from inboxgen.dialects.literals import text
from inboxgen.model import DedupKey, Inbox, Kind, Uniqueness
from inboxgen.runtime.operations.probe.mssql.checks import PARTIAL_KEYS

# https://learn.microsoft.com/sql/relational-databases/collations/collation-and-unicode-support
COLLATION = "Latin1_General_100_BIN2"
# With these hints, a query sees the latest committed rows even under READ_COMMITTED_SNAPSHOT.
EXCLUSIVE_LOCK = " WITH (TABLOCKX, HOLDLOCK)"

# For a row of sys.indexes: whether it rejects every duplicate, and the names of its key columns.
_IS_ENFORCED = fragment("IS_ENFORCED", "is_unique = 1 AND is_disabled = 0\nAND has_filter = 0 AND ignore_dup_key = 0")
INDEX_COLUMNS = fragment(
    "INDEX_COLUMNS",
    "SELECT STRING_AGG(COL_NAME(object_id, column_id), N', ')\n"
    "    WITHIN GROUP (ORDER BY key_ordinal)\n"
    "FROM sys.index_columns\n"
    "WHERE object_id = indexes.object_id AND index_id = indexes.index_id\n"
    "    AND key_ordinal > 0",
)


def object_id(name: str, kind: str) -> str:
    """Return an OBJECT_ID call, which is NULL unless `name` is an object of this `kind`.

    The kinds are U (table), V (view), SN (synonym) and D (default constraint).
    """
    return f"OBJECT_ID({unicode(name)}, N'{kind}')"


def unicode(value: str) -> str:
    """Return an nvarchar literal."""
    return f"N{text(value)}"


QUERIES = Queries(
    columns=(
        "    SELECT COLUMN_NAME AS name, LOWER(CONCAT(\n"
        "        DATA_TYPE, '(' + CAST(CHARACTER_MAXIMUM_LENGTH AS varchar(10)) + ')', ' collate ' + COLLATION_NAME,\n"
        "        CASE IS_NULLABLE WHEN 'NO' THEN ' not null' END\n"
        "    )) AS type\n"
        "    FROM INFORMATION_SCHEMA.COLUMNS WHERE TABLE_SCHEMA = {schema} AND TABLE_NAME = {table}"
    ),
    not_plain=Lookup("name", "FROM sys.objects WHERE object_id = OBJECT_ID({path}) AND type <> 'U'"),
    row_security=Lookup(
        "OBJECT_NAME(target_object_id)",
        "FROM sys.security_predicates WHERE target_object_id = OBJECT_ID({path})\n"
        "AND predicate_type_desc = 'FILTER'\n"
        "AND object_id IN (SELECT object_id FROM sys.security_policies WHERE is_enabled = 1)",
    ),
    other_key=Lookup(
        "name",
        "FROM sys.indexes WHERE object_id = OBJECT_ID({path})\nAND name = {key} AND NOT (\n    {is_key}\n)",
    ),
    unfilled=Lookup(
        "name",
        "FROM sys.columns WHERE object_id = OBJECT_ID({path})\n"
        "AND name NOT IN ({written}) AND is_identity = 0 AND (\n"
        "    name = {id} OR is_nullable = 0 AND default_object_id = 0 AND is_computed = 0\n"
        "    AND system_type_id <> 189 -- rowversion\n)",
    ),
    partial_keys=Lookup("name", PARTIAL_KEYS),
    is_utc_time="type LIKE 'datetime%'",
    insert_interceptors={
        "trigger": Lookup(
            "name",
            "FROM sys.triggers WHERE parent_id = OBJECT_ID({path})\n"
            "AND is_instead_of_trigger = 1 AND is_disabled = 0\n"
            "AND object_id IN (SELECT object_id FROM sys.trigger_events WHERE type_desc = 'INSERT')",
        ),
        "IGNORE_DUP_KEY index": Lookup(
            "name", "FROM sys.indexes WHERE object_id = OBJECT_ID({path}) AND ignore_dup_key = 1"
        ),
    },
)


class Catalog(Database):
    """Inspects the table on SQL Server."""

    queries = QUERIES
    catalog_time_type = "datetime2"
    row_security_fix = "Disable the security policy during the migration."
    default_schema_sql = "SCHEMA_NAME()"
    table_lock_hint = EXCLUSIVE_LOCK
    skip_locked_hint = " WITH (READPAST, READCOMMITTEDLOCK)"

    def name_literal(self, name: str) -> str:
        """Without the prefix N, characters outside the database's code page become question marks."""
        return unicode(name)

    def comparable(self, expression: str) -> str:
        return f"{expression} COLLATE {COLLATION}"

    def length(self, kind: Kind, column: str) -> str:
        return f"DATALENGTH({column}) / 2" if kind is Kind.STRING else f"DATALENGTH({column})"

    def has_non_ascii(self, column: str) -> str:
        return f"{column} LIKE N'%[^' + NCHAR(1) + N'-' + NCHAR(127) + N']%' COLLATE {COLLATION}"

    def is_key(self, inbox: Inbox, key: DedupKey) -> str:
        """Return the condition that a sys.indexes row is an enforced, unfiltered unique index matching `key`."""
        is_constraint = int(key.uniqueness is Uniqueness.CONSTRAINT)
        columns = self.comparable(unicode(", ".join(key.columns)))
        has_columns = f"(\n{indented(INDEX_COLUMNS)}\n) = {columns}"
        return indented(f"is_unique_constraint = {is_constraint} AND {_IS_ENFORCED}\nAND {has_columns}").lstrip()

    def _lacks_key(self, inbox: Inbox, key: DedupKey) -> str:
        query = (
            f"SELECT 1 FROM sys.indexes WHERE object_id = OBJECT_ID({unicode(self.table_name(inbox))})\n"
            f"    AND name = {unicode(key.name)}\n"
            f"    AND {self.is_key(inbox, key)}"
        )
        return f"NOT {exists(query)}"

    def _lacks_column(self, inbox: Inbox, name: str) -> str:
        return f"COL_LENGTH({unicode(self.table_name(inbox))}, {unicode(name)}) IS NULL"


def encoded_string(value: str) -> str:
    """Return an expression for `value` in hexadecimal, which needs no escaping."""
    return f"CAST(0x{value.encode('utf-16-le').hex()} AS nvarchar(4000))"
