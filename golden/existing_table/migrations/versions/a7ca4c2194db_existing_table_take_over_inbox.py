"""existing_table: take over inbox

Migrate first, then deploy the code. This revision adopts an existing table as the
inbox: it keeps the rows and adds the deduplication key. It aborts if the table does
not match the spec, could reject valid claims, or has duplicate keys.

Existing writers keep working, but get a unique violation if they insert the same
key twice.

The downgrade keeps both the table and the key.

Locks on PostgreSQL: Each statement that needs an exclusive lock waits at most 2
seconds for it and blocks writers meanwhile. If it times out, run the revision
again.

Locks on SQL Server: Runs in one transaction that locks the table exclusively until
it ends. Each statement waits at most 5 seconds for its lock. If it times out,
everything is rolled back; run the revision again.

Locks on SQLite: Runs in one transaction that blocks writers. A claim that exceeds
its busy timeout returns IN_PROGRESS.

Locks on MySQL and MariaDB: Writes continue during the change, except while a
statement waits for its metadata lock, for at most 5 seconds. If it times out, run
the revision again.

Revision ID: a7ca4c2194db
Revises:
"""

from __future__ import annotations

import logging
import shlex
from collections.abc import Generator, Sequence
from contextlib import contextmanager, nullcontext
from itertools import groupby
from typing import Any, NamedTuple

import sqlalchemy as sa
from alembic import context, op
from alembic.util import CommandError
from sqlalchemy import exc

revision: str = "a7ca4c2194db"
down_revision: str | Sequence[str] | None = None
branch_labels: str | Sequence[str] | None = None
depends_on: str | Sequence[str] | None = None


class Autocommit(str):
    """A statement that must run outside a transaction block."""


# The DDL is literal SQL, so that no SQLAlchemy naming convention can rename the unique
# key, which the generated code identifies by name.
UPGRADE: dict[str, tuple[str, ...]] = {
    "postgresql": (
        Autocommit("SET lock_timeout = '2s'"),
        Autocommit("""DO $inbox$
BEGIN
    IF EXISTS (SELECT FROM pg_index WHERE indexrelid = to_regclass('"ix_processed_messages_message_id_handler"')
        AND indrelid = to_regclass('"processed_messages"') AND NOT indisvalid) THEN
        DROP INDEX IF EXISTS "ix_processed_messages_message_id_handler";
    END IF;
END
$inbox$"""),
        Autocommit("SET lock_timeout = 0"),
        Autocommit(
            'CREATE UNIQUE INDEX CONCURRENTLY IF NOT EXISTS "ix_processed_messages_message_id_handler" ON "processed_messages" ("message_id", "handler")'
        ),
        Autocommit("RESET lock_timeout"),
        "SET LOCAL lock_timeout = '2s'",
        """DO $inbox$
BEGIN
    IF NOT EXISTS (
        SELECT FROM pg_index WHERE indexrelid = to_regclass('"ix_processed_messages_message_id_handler"') AND indisvalid AND indisready
        AND indrelid = to_regclass('"processed_messages"') AND indisunique AND indimmediate
        AND indpred IS NULL AND indexprs IS NULL AND indnkeyatts = 2 AND ARRAY(
            SELECT attname::text FROM unnest(indkey) WITH ORDINALITY AS part (number, place)
            JOIN pg_attribute ON attrelid = indrelid AND attnum = number ORDER BY place
        ) = ARRAY['message_id', 'handler']
    ) THEN
        RAISE EXCEPTION USING MESSAGE = 'the unique key "ix_processed_messages_message_id_handler" is missing or invalid: run this again, or rename the object that has its name';
    END IF;
END
$inbox$""",
    ),
    "mssql": (
        "SET LOCK_TIMEOUT 5000",
        """IF NOT EXISTS (
    SELECT 1 FROM sys.indexes WHERE object_id = OBJECT_ID(N'[processed_messages]') AND name = N'ix_processed_messages_message_id_handler'
        AND is_unique = 1 AND is_unique_constraint = 0 AND is_disabled = 0
        AND has_filter = 0 AND ignore_dup_key = 0 AND (
            SELECT STRING_AGG(COL_NAME(part.object_id, part.column_id), N', ')
                WITHIN GROUP (ORDER BY part.key_ordinal)
            FROM sys.index_columns AS part
            WHERE part.object_id = indexes.object_id AND part.index_id = indexes.index_id
                AND part.key_ordinal > 0
        ) = N'message_id, handler' COLLATE Latin1_General_100_BIN2
)
    EXEC (N'CREATE UNIQUE NONCLUSTERED INDEX [ix_processed_messages_message_id_handler] ON [processed_messages] ([message_id], [handler])')""",
        "SET LOCK_TIMEOUT -1",
    ),
    "sqlite": (
        'CREATE UNIQUE INDEX IF NOT EXISTS "ix_processed_messages_message_id_handler" ON "processed_messages" ("message_id", "handler")',
    ),
    "mysql": (
        "SET SESSION lock_wait_timeout = 5, sql_mode = CONCAT(@@sql_mode, ',STRICT_ALL_TABLES')",
        "SET @inbox_step = IF(EXISTS (SELECT 1 FROM information_schema.statistics WHERE table_schema = DATABASE() AND table_name = 'processed_messages' AND index_name = 'ix_processed_messages_message_id_handler' HAVING MAX(non_unique) = 0 AND COUNT(*) = 2 AND GROUP_CONCAT(IF(sub_part IS NULL, column_name, NULL) ORDER BY seq_in_index) = 'message_id,handler'), 'DO 0', 'ALTER TABLE `processed_messages` ADD UNIQUE INDEX `ix_processed_messages_message_id_handler` (`message_id`, `handler`), ALGORITHM=INPLACE, LOCK=NONE')",
        "PREPARE inbox_step FROM @inbox_step",
        "EXECUTE inbox_step",
        "DEALLOCATE PREPARE inbox_step",
        "SET SESSION lock_wait_timeout = DEFAULT, sql_mode = DEFAULT",
    ),
    "mariadb": (
        "SET SESSION lock_wait_timeout = 5, sql_mode = CONCAT(@@sql_mode, ',STRICT_ALL_TABLES')",
        "SET @inbox_step = IF(EXISTS (SELECT 1 FROM information_schema.statistics WHERE table_schema = DATABASE() AND table_name = 'processed_messages' AND index_name = 'ix_processed_messages_message_id_handler' HAVING MAX(non_unique) = 0 AND COUNT(*) = 2 AND GROUP_CONCAT(IF(sub_part IS NULL, column_name, NULL) ORDER BY seq_in_index) = 'message_id,handler'), 'DO 0', 'ALTER TABLE `processed_messages` ADD UNIQUE INDEX `ix_processed_messages_message_id_handler` (`message_id`, `handler`), ALGORITHM=INPLACE, LOCK=NONE')",
        "PREPARE inbox_step FROM @inbox_step",
        "EXECUTE inbox_step",
        "DEALLOCATE PREPARE inbox_step",
        "SET SESSION lock_wait_timeout = DEFAULT, sql_mode = DEFAULT",
    ),
}

DOWNGRADE: dict[str, tuple[str, ...]] = {
    "postgresql": (),
    "mssql": (),
    "sqlite": (),
    "mysql": (),
    "mariadb": (),
}


def upgrade() -> None:
    """Run the UPGRADE statements for the target database."""
    _migrate("upgrade", UPGRADE)


def downgrade() -> None:
    """Run the DOWNGRADE statements for the target database."""
    _migrate("downgrade", DOWNGRADE)


# --- Safety checks, run before the DDL ---


class Check(NamedTuple):
    """A query that aborts the migration if it returns a row."""

    query: str
    message: str
    heading: str  # introduces the rows that the query returns
    override: str = ""  # `alembic -x <override>=<table>` skips the check
    verifies_columns: bool = False
    reads_rows: bool = False  # skipped if the columns are wrong


CHECKS: dict[tuple[str, str], list[Check]] = {
    ("upgrade", "postgresql"): [
        Check(
            query="""SELECT relkind, relpersistence FROM pg_class
WHERE oid = to_regclass('"processed_messages"') AND (relkind <> 'r' OR relpersistence <> 'p'
    OR EXISTS (SELECT FROM pg_inherits WHERE pg_class.oid IN (inhrelid, inhparent)))""",
            message="processed_messages is not a plain table. The inbox needs a durable, "
            "transactional table with exactly this name",
            heading="Found",
        ),
        Check(
            query="""SELECT wanted.name, wanted.type, COALESCE(found.type, 'missing from the table')
FROM (
    SELECT 'message_id' AS name, 'character varying(100) not null' AS type
    UNION ALL SELECT 'handler' AS name, 'character varying(200) not null' AS type
    UNION ALL SELECT 'id' AS name, 'any type' AS type
    UNION ALL SELECT 'created_at' AS name, 'any type' AS type
    UNION ALL SELECT 'done_at' AS name, 'any type' AS type
) AS wanted
LEFT JOIN (
    SELECT attname AS name, format_type(atttypid, atttypmod)
        || CASE WHEN collisdeterministic IS FALSE THEN ' nondeterministic' ELSE '' END
        || CASE WHEN attnotnull THEN ' not null' ELSE '' END AS type
    FROM pg_attribute LEFT JOIN pg_collation ON pg_collation.oid = attcollation
    WHERE attrelid = to_regclass('"processed_messages"') AND attnum > 0 AND NOT attisdropped
) AS found ON found.name = wanted.name
WHERE found.name IS NULL OR (wanted.type <> 'any type' AND NOT found.type = wanted.type
    AND NOT (wanted.name = 'handler' AND (found.type IN ('text not null', 'character varying not null')
        OR found.type LIKE 'character varying(___%) not null'
        AND found.type NOT LIKE 'character varying(1__)%')))""",
            message="The columns of processed_messages do not match the spec. Alter the "
            "table or change the spec. If a column has another name in the table, "
            "map it with `names`",
            heading="Columns, expected types and actual types",
            verifies_columns=True,
        ),
        Check(
            query="""SELECT attname FROM pg_attribute
WHERE attrelid = to_regclass('"processed_messages"') AND attnum > 0 AND NOT attisdropped AND attname NOT IN ('message_id', 'handler', 'created_at', 'done_at')
    AND (attnotnull OR attname = 'id') AND NOT atthasdef AND attidentity = ''""",
            message="processed_messages has required columns that a claim does not set. "
            "Give each a default, and make id auto-incrementing",
            heading="Columns",
        ),
        Check(
            query="""SELECT pg_get_indexdef(indexrelid) FROM pg_index
WHERE indexrelid = to_regclass('"ix_processed_messages_message_id_handler"') AND indisvalid AND (
    EXISTS (SELECT FROM pg_collation WHERE oid = ANY (indcollation) AND NOT collisdeterministic)
    OR NOT (indrelid = to_regclass('"processed_messages"') AND indisunique AND indimmediate
        AND indpred IS NULL AND indexprs IS NULL AND indnkeyatts = 2 AND ARRAY(
            SELECT attname::text FROM unnest(indkey) WITH ORDINALITY AS part (number, place)
            JOIN pg_attribute ON attrelid = indrelid AND attnum = number ORDER BY place
        ) = ARRAY['message_id', 'handler']
        AND NOT EXISTS (SELECT FROM pg_constraint WHERE conindid = indexrelid AND contype IN ('p', 'u')))
)""",
            message="ix_processed_messages_message_id_handler already exists, but is not "
            "the deduplication key that `uniqueness: unique-index` requires on "
            "processed_messages. Choose another name with `names: {dedup_key: "
            "...}`, or change `uniqueness`",
            heading="Found",
        ),
        Check(
            query="""SELECT attname, format_type(atttypid, atttypmod) FROM pg_attribute
WHERE attrelid = to_regclass('"processed_messages"') AND attname IN ('created_at', 'done_at') AND atttypid <> 'timestamptz'::regtype""",
            message="processed_messages has timestamp columns whose type does not preserve "
            "the UTC values that the inbox writes. Alter these columns",
            heading="Columns and types",
        ),
        Check(
            query="""SELECT indexrelid::regclass, pg_get_indexdef(indexrelid) FROM pg_index, LATERAL (SELECT ARRAY(
    SELECT attname::text FROM pg_attribute
    WHERE attrelid = indrelid AND attnum = ANY ((indkey::int2[])[:indnkeyatts - 1])
) AS names) AS columns
WHERE indrelid = to_regclass('"processed_messages"') AND indexrelid IS DISTINCT FROM to_regclass('"ix_processed_messages_message_id_handler"')
    AND (indisunique OR indisexclusion) AND names <@ ARRAY['message_id', 'handler']
    AND NOT (names @> ARRAY['message_id', 'handler'] AND indimmediate AND NOT EXISTS (
        SELECT FROM pg_collation WHERE oid = ANY (indcollation) AND NOT collisdeterministic
    ))""",
            message="processed_messages has another unique key that would reject claims "
            "with a new (message_id, handler), such as those of a second consumer. "
            "Drop it once no writer relies on it",
            heading="Found",
        ),
        Check(
            query="""SELECT 'trigger', tgname FROM pg_trigger JOIN pg_proc ON pg_proc.oid = tgfoid
WHERE tgrelid = to_regclass('"processed_messages"') AND tgenabled IN ('O', 'A')
    AND tgtype & 7 = 7 AND prosrc ~* '\\mreturn\\s+null\\M' -- for each row, before insert
UNION ALL
SELECT 'rule', rulename FROM pg_rewrite
WHERE ev_class = to_regclass('"processed_messages"') AND ev_enabled IN ('O', 'A') AND ev_type IN ('2', '3') -- update, insert""",
            message="processed_messages has a trigger, rule or similar object that could "
            "discard the row of a claim. Drop it. You can re-create a trigger "
            "afterwards if it preserves every insert",
            heading="Found",
        ),
        Check(
            query="""SELECT found.name
FROM (
    SELECT attname AS name, format_type(atttypid, atttypmod)
        || CASE WHEN collisdeterministic IS FALSE THEN ' nondeterministic' ELSE '' END
        || CASE WHEN attnotnull THEN ' not null' ELSE '' END AS type
    FROM pg_attribute LEFT JOIN pg_collation ON pg_collation.oid = attcollation
    WHERE attrelid = to_regclass('"processed_messages"') AND attnum > 0 AND NOT attisdropped
) AS found
WHERE found.name = 'created_at' AND found.type NOT LIKE '% not null'""",
            message="processed_messages.created_at allows NULL, but retention needs the age"
            " of every row. Fill in the missing values, and add NOT NULL to the "
            "column",
            heading="Column",
        ),
        Check(
            query="SELECT '\"processed_messages\"' WHERE row_security_active(to_regclass('\"processed_messages\"'))",
            message="Row-level security may hide rows from this revision's checks. Run it "
            "as a role with BYPASSRLS",
            heading="Table",
        ),
        Check(
            query="""SELECT "message_id", "handler", COUNT(*)
FROM "processed_messages"
GROUP BY "message_id", "handler"
HAVING COUNT(*) > 1""",
            message="processed_messages has more than one marker with the same message_id, "
            "handler. Review each group: if it represents a single message, delete "
            "all but the oldest marker",
            heading="Keys and row counts",
            reads_rows=True,
        ),
        Check(
            query="SELECT '\"processed_messages\"' WHERE row_security_active(to_regclass('\"processed_messages\"'))",
            message="Row-level security may hide rows from this revision's checks. Run it "
            "as a role with BYPASSRLS",
            heading="Table",
            override="adopt_unprocessed",
        ),
        Check(
            query="""SELECT "handler", COUNT(*)
FROM "processed_messages"
WHERE "done_at" IS NULL
GROUP BY "handler\"""",
            message="processed_messages has rows whose done_at is NULL. Their messages "
            "would be acknowledged as duplicates and never processed. First stop "
            "the code that writes such rows. Then set done_at where the message was"
            " processed, and process or move out the other rows",
            heading="Consumers and row counts",
            override="adopt_unprocessed",
            reads_rows=True,
        ),
        Check(
            query="SELECT '\"processed_messages\"' WHERE row_security_active(to_regclass('\"processed_messages\"'))",
            message="Row-level security may hide rows from this revision's checks. Run it "
            "as a role with BYPASSRLS",
            heading="Table",
            override="adopt_unknown_consumers",
        ),
        Check(
            query="""SELECT "handler", COUNT(*)
FROM "processed_messages"
WHERE "handler" NOT IN ('credit', 'email')
GROUP BY "handler\"""",
            message="processed_messages has rows whose handler matches no consumer of the "
            "spec, so their messages would be processed again. Set `stored_as` of "
            "each consumer to its stored value, and run `inboxgen new --amend`",
            heading="Values and row counts",
            override="adopt_unknown_consumers",
            reads_rows=True,
        ),
    ],
    ("upgrade", "mssql"): [
        Check(
            query="""SELECT type_desc FROM sys.objects
WHERE object_id = OBJECT_ID('[processed_messages]') AND type <> 'U'""",
            message="processed_messages is not a plain table. The inbox needs a durable, "
            "transactional table with exactly this name",
            heading="Found",
        ),
        Check(
            query="""SELECT wanted.name, wanted.type, COALESCE(found.type, 'missing from the table')
FROM (
    SELECT 'message_id' AS name, 'nvarchar(100) collate latin1_general_100_bin2 not null' AS type
    UNION ALL SELECT 'handler' AS name, 'nvarchar(200) collate latin1_general_100_bin2 not null' AS type
    UNION ALL SELECT 'id' AS name, 'any type' AS type
    UNION ALL SELECT 'created_at' AS name, 'any type' AS type
    UNION ALL SELECT 'done_at' AS name, 'any type' AS type
) AS wanted
LEFT JOIN (
    SELECT COLUMN_NAME AS name, LOWER(CONCAT(
        DATA_TYPE, '(' + CAST(CHARACTER_MAXIMUM_LENGTH AS varchar(10)) + ')', ' collate ' + COLLATION_NAME,
        CASE IS_NULLABLE WHEN 'NO' THEN ' not null' END
    )) AS type
    FROM INFORMATION_SCHEMA.COLUMNS WHERE TABLE_SCHEMA = SCHEMA_NAME() AND TABLE_NAME = 'processed_messages'
) AS found ON found.name COLLATE Latin1_General_100_BIN2 = wanted.name COLLATE Latin1_General_100_BIN2
WHERE found.name IS NULL OR (wanted.type <> 'any type' AND NOT found.type COLLATE Latin1_General_100_BIN2 = wanted.type COLLATE Latin1_General_100_BIN2
    AND NOT (wanted.name = 'handler' AND (found.type COLLATE Latin1_General_100_BIN2 IN ('text not null', 'nvarchar not null')
        OR found.type COLLATE Latin1_General_100_BIN2 LIKE 'nvarchar(___%) collate % not null'
        AND found.type COLLATE Latin1_General_100_BIN2 NOT LIKE 'nvarchar(1__)%')))""",
            message="The columns of processed_messages do not match the spec. Alter the "
            "table or change the spec. If a column has another name in the table, "
            "map it with `names`",
            heading="Columns, expected types and actual types",
            verifies_columns=True,
        ),
        Check(
            query="""SELECT name FROM sys.columns
WHERE object_id = OBJECT_ID('[processed_messages]') AND name NOT IN ('message_id', 'handler', 'created_at', 'done_at') AND is_identity = 0 AND (
    name = 'id'
    OR is_nullable = 0 AND default_object_id = 0 AND is_computed = 0
        AND system_type_id <> 189 -- rowversion
)""",
            message="processed_messages has required columns that a claim does not set. "
            "Give each a default, and make id auto-incrementing",
            heading="Columns",
        ),
        Check(
            query="""SELECT name FROM sys.indexes
WHERE object_id = OBJECT_ID('[processed_messages]') AND name = 'ix_processed_messages_message_id_handler' AND NOT (
        is_unique = 1 AND is_unique_constraint = 0 AND is_disabled = 0
        AND has_filter = 0 AND ignore_dup_key = 0 AND (
            SELECT STRING_AGG(COL_NAME(part.object_id, part.column_id), N', ')
                WITHIN GROUP (ORDER BY part.key_ordinal)
            FROM sys.index_columns AS part
            WHERE part.object_id = indexes.object_id AND part.index_id = indexes.index_id
                AND part.key_ordinal > 0
        ) = N'message_id, handler' COLLATE Latin1_General_100_BIN2
)""",
            message="ix_processed_messages_message_id_handler already exists, but is not "
            "the deduplication key that `uniqueness: unique-index` requires on "
            "processed_messages. Choose another name with `names: {dedup_key: "
            "...}`, or change `uniqueness`",
            heading="Found",
        ),
        Check(
            query="""SELECT COLUMN_NAME, DATA_TYPE FROM INFORMATION_SCHEMA.COLUMNS
WHERE TABLE_SCHEMA = SCHEMA_NAME() AND TABLE_NAME = 'processed_messages' AND COLUMN_NAME IN ('created_at', 'done_at')
    AND DATA_TYPE NOT IN ('datetime2', 'datetime', 'datetimeoffset')""",
            message="processed_messages has timestamp columns whose type does not preserve "
            "the UTC values that the inbox writes. Alter these columns",
            heading="Columns and types",
        ),
        Check(
            query="""SELECT name FROM sys.indexes
WHERE object_id = OBJECT_ID('[processed_messages]') AND is_unique = 1 AND is_disabled = 0 AND name <> 'ix_processed_messages_message_id_handler' AND (
    SELECT SUM(CASE WHEN COL_NAME(part.object_id, part.column_id) IN ('message_id', 'handler') THEN 1 ELSE 2 END)
    FROM sys.index_columns AS part
    WHERE part.object_id = indexes.object_id AND part.index_id = indexes.index_id AND part.key_ordinal > 0
) < 2""",
            message="processed_messages has another unique key that would reject claims "
            "with a new (message_id, handler), such as those of a second consumer. "
            "Drop it once no writer relies on it",
            heading="Found",
        ),
        Check(
            query="""SELECT triggers.name FROM sys.triggers AS triggers
JOIN sys.trigger_events AS events ON events.object_id = triggers.object_id
WHERE parent_id = OBJECT_ID('[processed_messages]') AND is_instead_of_trigger = 1 AND is_disabled = 0
    AND events.type_desc = 'INSERT'
UNION ALL
SELECT name FROM sys.indexes WHERE object_id = OBJECT_ID('[processed_messages]') AND ignore_dup_key = 1""",
            message="processed_messages has a trigger, rule or similar object that could "
            "discard the row of a claim. Drop it. You can re-create a trigger "
            "afterwards if it preserves every insert",
            heading="Found",
        ),
        Check(
            query="""SELECT found.name
FROM (
    SELECT COLUMN_NAME AS name, LOWER(CONCAT(
        DATA_TYPE, '(' + CAST(CHARACTER_MAXIMUM_LENGTH AS varchar(10)) + ')', ' collate ' + COLLATION_NAME,
        CASE IS_NULLABLE WHEN 'NO' THEN ' not null' END
    )) AS type
    FROM INFORMATION_SCHEMA.COLUMNS WHERE TABLE_SCHEMA = SCHEMA_NAME() AND TABLE_NAME = 'processed_messages'
) AS found
WHERE found.name COLLATE Latin1_General_100_BIN2 = 'created_at' AND found.type COLLATE Latin1_General_100_BIN2 NOT LIKE '% not null'""",
            message="processed_messages.created_at allows NULL, but retention needs the age"
            " of every row. Fill in the missing values, and add NOT NULL to the "
            "column",
            heading="Column",
        ),
        Check(
            query="""SELECT [message_id], [handler], COUNT(*)
FROM [processed_messages]
GROUP BY [message_id], [handler]
HAVING COUNT(*) > 1""",
            message="processed_messages has more than one marker with the same message_id, "
            "handler. Review each group: if it represents a single message, delete "
            "all but the oldest marker",
            heading="Keys and row counts",
            reads_rows=True,
        ),
        Check(
            query="""SELECT [handler], COUNT(*)
FROM [processed_messages]
WHERE [done_at] IS NULL
GROUP BY [handler]""",
            message="processed_messages has rows whose done_at is NULL. Their messages "
            "would be acknowledged as duplicates and never processed. First stop "
            "the code that writes such rows. Then set done_at where the message was"
            " processed, and process or move out the other rows",
            heading="Consumers and row counts",
            override="adopt_unprocessed",
            reads_rows=True,
        ),
        Check(
            query="""SELECT [handler], COUNT(*)
FROM [processed_messages]
WHERE [handler] NOT IN (N'credit', N'email')
GROUP BY [handler]""",
            message="processed_messages has rows whose handler matches no consumer of the "
            "spec, so their messages would be processed again. Set `stored_as` of "
            "each consumer to its stored value, and run `inboxgen new --amend`",
            heading="Values and row counts",
            override="adopt_unknown_consumers",
            reads_rows=True,
        ),
    ],
    ("upgrade", "sqlite"): [
        Check(
            query="""SELECT type, name FROM sqlite_master
WHERE name = 'processed_messages' COLLATE NOCASE
    AND (type <> 'table' OR name <> 'processed_messages' OR UPPER(sql) LIKE 'CREATE VIRTUAL%')""",
            message="processed_messages is not a plain table. The inbox needs a durable, "
            "transactional table with exactly this name",
            heading="Found",
        ),
        Check(
            query="""SELECT wanted.name, wanted.type, COALESCE(found.type, 'missing from the table')
FROM (
    SELECT 'message_id' AS name, 'varchar(100) not null' AS type
    UNION ALL SELECT 'handler' AS name, 'varchar(200) not null' AS type
    UNION ALL SELECT 'id' AS name, 'any type' AS type
    UNION ALL SELECT 'created_at' AS name, 'any type' AS type
    UNION ALL SELECT 'done_at' AS name, 'any type' AS type
) AS wanted
LEFT JOIN (
    SELECT name, LOWER(type) || CASE "notnull" WHEN 1 THEN ' not null' ELSE '' END AS type
    FROM pragma_table_info('processed_messages')
) AS found ON found.name = wanted.name
WHERE found.name IS NULL OR (wanted.type <> 'any type' AND NOT found.type = wanted.type
    AND NOT (wanted.name = 'handler' AND (found.type IN ('text not null', 'varchar not null')
        OR found.type LIKE 'varchar(___%) not null'
        AND found.type NOT LIKE 'varchar(1__)%')))""",
            message="The columns of processed_messages do not match the spec. Alter the "
            "table or change the spec. If a column has another name in the table, "
            "map it with `names`",
            heading="Columns, expected types and actual types",
            verifies_columns=True,
        ),
        Check(
            query="""SELECT name FROM pragma_table_info('processed_messages')
WHERE name NOT IN ('message_id', 'handler', 'created_at', 'done_at') AND ("notnull" OR name = 'id') AND dflt_value IS NULL
    AND NOT (name = 'id' AND pk = 1 AND LOWER(type) = 'integer'
        AND NOT EXISTS (SELECT 1 FROM pragma_index_list('processed_messages') WHERE origin = 'pk'))""",
            message="processed_messages has required columns that a claim does not set. "
            "Give each a default, and make id auto-incrementing (INTEGER PRIMARY "
            "KEY, and no WITHOUT ROWID)",
            heading="Columns",
        ),
        Check(
            query="""SELECT name FROM sqlite_master
WHERE type = 'index' AND name = 'ix_processed_messages_message_id_handler' COLLATE NOCASE AND NOT EXISTS (
    SELECT 1 FROM pragma_index_list('processed_messages') AS kept
    WHERE kept.name = 'ix_processed_messages_message_id_handler' COLLATE NOCASE AND kept."unique" AND NOT kept.partial
        AND 'message_id, handler' COLLATE NOCASE =
            (SELECT group_concat(COALESCE(name, ''), ', ') FROM pragma_index_info('ix_processed_messages_message_id_handler'))
        AND NOT EXISTS (SELECT 1 FROM pragma_index_xinfo('ix_processed_messages_message_id_handler') WHERE key AND coll <> 'BINARY')
)""",
            message="ix_processed_messages_message_id_handler already exists, but is not "
            "the deduplication key that `uniqueness: unique-index` requires on "
            "processed_messages. Choose another name with `names: {dedup_key: "
            "...}`, or change `uniqueness`",
            heading="Found",
        ),
        Check(
            query="""SELECT sql FROM sqlite_master
WHERE type = 'table' AND name = 'processed_messages' COLLATE NOCASE
    AND (UPPER(sql) LIKE '%NOCASE%' OR UPPER(sql) LIKE '%RTRIM%')""",
            message="processed_messages has a collation that ignores case or trailing "
            "spaces, so distinct messages would count as duplicates. Rebuild the "
            "table without it",
            heading="Table definition",
        ),
        Check(
            query="""SELECT name FROM pragma_table_info('processed_messages')
WHERE name NOT IN ('id', 'message_id', 'handler', 'created_at', 'done_at')""",
            message="processed_messages has columns that are not in the spec. Later "
            "migrations rebuild the table on SQLite and would lose them. Move or "
            "drop them first",
            heading="Columns",
        ),
        Check(
            query="""SELECT name, (SELECT group_concat(COALESCE(name, 'an expression'), ', ') FROM pragma_index_info(kept.name))
FROM pragma_index_list('processed_messages') AS kept WHERE "unique" AND name <> 'ix_processed_messages_message_id_handler'
    AND NOT EXISTS (SELECT 1 FROM pragma_index_info(kept.name) WHERE name NOT IN ('message_id', 'handler'))
    AND (SELECT COUNT(name) FROM pragma_index_xinfo(kept.name) WHERE key AND coll = 'BINARY') < 2""",
            message="processed_messages has another unique key that would reject claims "
            "with a new (message_id, handler), such as those of a second consumer. "
            "Drop it (an inline UNIQUE constraint requires rebuilding the table) "
            "once no writer relies on it",
            heading="Found",
        ),
        Check(
            query="""SELECT name FROM sqlite_master
WHERE type = 'trigger' AND tbl_name = 'processed_messages' COLLATE NOCASE AND sql LIKE '%INSERT%ON%RAISE%(%IGNORE%)%'""",
            message="processed_messages has a trigger, rule or similar object that could "
            "discard the row of a claim. Drop it. You can re-create a trigger "
            "afterwards if it preserves every insert",
            heading="Found",
        ),
        Check(
            query="""SELECT found.name
FROM (
    SELECT name, LOWER(type) || CASE "notnull" WHEN 1 THEN ' not null' ELSE '' END AS type
    FROM pragma_table_info('processed_messages')
) AS found
WHERE found.name = 'created_at' AND found.type NOT LIKE '% not null'""",
            message="processed_messages.created_at allows NULL, but retention needs the age"
            " of every row. Fill in the missing values, and add NOT NULL to the "
            "column",
            heading="Column",
        ),
        Check(
            query="""SELECT "message_id", "handler", COUNT(*)
FROM "processed_messages"
GROUP BY "message_id", "handler"
HAVING COUNT(*) > 1""",
            message="processed_messages has more than one marker with the same message_id, "
            "handler. Review each group: if it represents a single message, delete "
            "all but the oldest marker",
            heading="Keys and row counts",
            reads_rows=True,
        ),
        Check(
            query="""SELECT "handler", COUNT(*)
FROM "processed_messages"
WHERE "done_at" IS NULL
GROUP BY "handler\"""",
            message="processed_messages has rows whose done_at is NULL. Their messages "
            "would be acknowledged as duplicates and never processed. First stop "
            "the code that writes such rows. Then set done_at where the message was"
            " processed, and process or move out the other rows",
            heading="Consumers and row counts",
            override="adopt_unprocessed",
            reads_rows=True,
        ),
        Check(
            query="""SELECT "handler", COUNT(*)
FROM "processed_messages"
WHERE "handler" NOT IN ('credit', 'email')
GROUP BY "handler\"""",
            message="processed_messages has rows whose handler matches no consumer of the "
            "spec, so their messages would be processed again. Set `stored_as` of "
            "each consumer to its stored value, and run `inboxgen new --amend`",
            heading="Values and row counts",
            override="adopt_unknown_consumers",
            reads_rows=True,
        ),
    ],
    ("upgrade", "mysql"): [
        Check(
            query="""SELECT table_type, engine FROM information_schema.tables
WHERE table_schema = DATABASE() AND table_name = 'processed_messages'
    AND (table_type <> 'BASE TABLE' OR engine <> 'InnoDB')""",
            message="processed_messages is not a plain table. The inbox needs a durable, "
            "transactional table with exactly this name",
            heading="Found",
        ),
        Check(
            query="""SELECT wanted.name, wanted.type, COALESCE(found.type, 'missing from the table')
FROM (
    SELECT 'message_id' AS name, 'varchar(100) collate utf8mb4_0900_bin not null' AS type
    UNION ALL SELECT 'handler' AS name, 'varchar(200) collate utf8mb4_0900_bin not null' AS type
    UNION ALL SELECT 'id' AS name, 'any type' AS type
    UNION ALL SELECT 'created_at' AS name, 'any type' AS type
    UNION ALL SELECT 'done_at' AS name, 'any type' AS type
) AS wanted
LEFT JOIN (
    SELECT column_name AS name, CONCAT(
        data_type, COALESCE(CONCAT('(', character_maximum_length, ')'), ''),
        COALESCE(CONCAT(' collate ', collation_name), ''), IF(is_nullable = 'NO', ' not null', '')
    ) AS type
    FROM information_schema.columns WHERE table_schema = DATABASE() AND table_name = 'processed_messages'
) AS found ON CAST(found.name AS BINARY) = CAST(wanted.name AS BINARY)
WHERE found.name IS NULL OR (wanted.type <> 'any type' AND NOT CAST(found.type AS BINARY) = CAST(wanted.type AS BINARY)
    AND NOT (wanted.name = 'handler' AND (CAST(found.type AS BINARY) IN ('text not null', 'varchar not null')
        OR CAST(found.type AS BINARY) LIKE 'varchar(___%) collate utf8mb4_0900_bin not null'
        AND CAST(found.type AS BINARY) NOT LIKE 'varchar(1__)%')))""",
            message="The columns of processed_messages do not match the spec. Alter the "
            "table or change the spec. If a column has another name in the table, "
            "map it with `names`",
            heading="Columns, expected types and actual types",
            verifies_columns=True,
        ),
        Check(
            query="""SELECT column_name FROM information_schema.columns
WHERE table_schema = DATABASE() AND table_name = 'processed_messages' AND column_name NOT IN ('message_id', 'handler', 'created_at', 'done_at')
    AND (is_nullable = 'NO' OR column_name = 'id') AND column_default IS NULL
    AND extra NOT LIKE '%auto_increment%' AND extra NOT LIKE '%GENERATED%'""",
            message="processed_messages has required columns that a claim does not set. "
            "Give each a default, and make id auto-incrementing",
            heading="Columns",
        ),
        Check(
            query="""SELECT index_name FROM information_schema.statistics
WHERE table_schema = DATABASE() AND table_name = 'processed_messages' AND index_name = 'ix_processed_messages_message_id_handler'
GROUP BY index_name
HAVING MAX(non_unique) = 1 OR MAX(sub_part) IS NOT NULL OR MAX(column_name IS NULL) = 1
    OR CAST(GROUP_CONCAT(column_name ORDER BY seq_in_index SEPARATOR ', ') AS BINARY) <> CAST('message_id, handler' AS BINARY)""",
            message="ix_processed_messages_message_id_handler already exists, but is not "
            "the deduplication key that `uniqueness: unique-index` requires on "
            "processed_messages. Choose another name with `names: {dedup_key: "
            "...}`, or change `uniqueness`",
            heading="Found",
        ),
        Check(
            query="""SELECT column_name, column_type FROM information_schema.columns
WHERE table_schema = DATABASE() AND table_name = 'processed_messages' AND column_name IN ('created_at', 'done_at')
    AND data_type <> 'datetime'""",
            message="processed_messages has timestamp columns whose type does not preserve "
            "the UTC values that the inbox writes. Alter these columns",
            heading="Columns and types",
        ),
        Check(
            query="""SELECT index_name FROM information_schema.statistics
WHERE table_schema = DATABASE() AND table_name = 'processed_messages' AND non_unique = 0 AND index_name <> 'ix_processed_messages_message_id_handler'
GROUP BY index_name
HAVING COUNT(CASE WHEN column_name NOT IN ('message_id', 'handler') THEN 1 END) = 0
    AND COUNT(CASE WHEN sub_part IS NULL THEN column_name END) < 2""",
            message="processed_messages has another unique key that would reject claims "
            "with a new (message_id, handler), such as those of a second consumer. "
            "Drop it once no writer relies on it",
            heading="Found",
        ),
        Check(
            query="""SELECT found.name
FROM (
    SELECT column_name AS name, CONCAT(
        data_type, COALESCE(CONCAT('(', character_maximum_length, ')'), ''),
        COALESCE(CONCAT(' collate ', collation_name), ''), IF(is_nullable = 'NO', ' not null', '')
    ) AS type
    FROM information_schema.columns WHERE table_schema = DATABASE() AND table_name = 'processed_messages'
) AS found
WHERE CAST(found.name AS BINARY) = 'created_at' AND CAST(found.type AS BINARY) NOT LIKE '% not null'""",
            message="processed_messages.created_at allows NULL, but retention needs the age"
            " of every row. Fill in the missing values, and add NOT NULL to the "
            "column",
            heading="Column",
        ),
        Check(
            query="""SELECT `message_id`, `handler`, COUNT(*)
FROM `processed_messages`
GROUP BY `message_id`, `handler`
HAVING COUNT(*) > 1""",
            message="processed_messages has more than one marker with the same message_id, "
            "handler. Review each group: if it represents a single message, delete "
            "all but the oldest marker",
            heading="Keys and row counts",
            reads_rows=True,
        ),
        Check(
            query="""SELECT `handler`, COUNT(*)
FROM `processed_messages`
WHERE `done_at` IS NULL
GROUP BY `handler`""",
            message="processed_messages has rows whose done_at is NULL. Their messages "
            "would be acknowledged as duplicates and never processed. First stop "
            "the code that writes such rows. Then set done_at where the message was"
            " processed, and process or move out the other rows",
            heading="Consumers and row counts",
            override="adopt_unprocessed",
            reads_rows=True,
        ),
        Check(
            query="""SELECT `handler`, COUNT(*)
FROM `processed_messages`
WHERE `handler` NOT IN ('credit', 'email')
GROUP BY `handler`""",
            message="processed_messages has rows whose handler matches no consumer of the "
            "spec, so their messages would be processed again. Set `stored_as` of "
            "each consumer to its stored value, and run `inboxgen new --amend`",
            heading="Values and row counts",
            override="adopt_unknown_consumers",
            reads_rows=True,
        ),
    ],
    ("upgrade", "mariadb"): [
        Check(
            query="""SELECT table_type, engine FROM information_schema.tables
WHERE table_schema = DATABASE() AND table_name = 'processed_messages'
    AND (table_type <> 'BASE TABLE' OR engine <> 'InnoDB')""",
            message="processed_messages is not a plain table. The inbox needs a durable, "
            "transactional table with exactly this name",
            heading="Found",
        ),
        Check(
            query="""SELECT wanted.name, wanted.type, COALESCE(found.type, 'missing from the table')
FROM (
    SELECT 'message_id' AS name, 'varchar(100) collate utf8mb4_nopad_bin not null' AS type
    UNION ALL SELECT 'handler' AS name, 'varchar(200) collate utf8mb4_nopad_bin not null' AS type
    UNION ALL SELECT 'id' AS name, 'any type' AS type
    UNION ALL SELECT 'created_at' AS name, 'any type' AS type
    UNION ALL SELECT 'done_at' AS name, 'any type' AS type
) AS wanted
LEFT JOIN (
    SELECT column_name AS name, CONCAT(
        data_type, COALESCE(CONCAT('(', character_maximum_length, ')'), ''),
        COALESCE(CONCAT(' collate ', collation_name), ''), IF(is_nullable = 'NO', ' not null', '')
    ) AS type
    FROM information_schema.columns WHERE table_schema = DATABASE() AND table_name = 'processed_messages'
) AS found ON CAST(found.name AS BINARY) = CAST(wanted.name AS BINARY)
WHERE found.name IS NULL OR (wanted.type <> 'any type' AND NOT CAST(found.type AS BINARY) = CAST(wanted.type AS BINARY)
    AND NOT (wanted.name = 'handler' AND (CAST(found.type AS BINARY) IN ('text not null', 'varchar not null')
        OR CAST(found.type AS BINARY) LIKE 'varchar(___%) collate utf8mb4_nopad_bin not null'
        AND CAST(found.type AS BINARY) NOT LIKE 'varchar(1__)%')))""",
            message="The columns of processed_messages do not match the spec. Alter the "
            "table or change the spec. If a column has another name in the table, "
            "map it with `names`",
            heading="Columns, expected types and actual types",
            verifies_columns=True,
        ),
        Check(
            query="""SELECT column_name FROM information_schema.columns
WHERE table_schema = DATABASE() AND table_name = 'processed_messages' AND column_name NOT IN ('message_id', 'handler', 'created_at', 'done_at')
    AND (is_nullable = 'NO' OR column_name = 'id') AND column_default IS NULL
    AND extra NOT LIKE '%auto_increment%' AND extra NOT LIKE '%GENERATED%'""",
            message="processed_messages has required columns that a claim does not set. "
            "Give each a default, and make id auto-incrementing",
            heading="Columns",
        ),
        Check(
            query="""SELECT index_name FROM information_schema.statistics
WHERE table_schema = DATABASE() AND table_name = 'processed_messages' AND index_name = 'ix_processed_messages_message_id_handler'
GROUP BY index_name
HAVING MAX(non_unique) = 1 OR MAX(sub_part) IS NOT NULL OR MAX(column_name IS NULL) = 1
    OR CAST(GROUP_CONCAT(column_name ORDER BY seq_in_index SEPARATOR ', ') AS BINARY) <> CAST('message_id, handler' AS BINARY)""",
            message="ix_processed_messages_message_id_handler already exists, but is not "
            "the deduplication key that `uniqueness: unique-index` requires on "
            "processed_messages. Choose another name with `names: {dedup_key: "
            "...}`, or change `uniqueness`",
            heading="Found",
        ),
        Check(
            query="""SELECT column_name, column_type FROM information_schema.columns
WHERE table_schema = DATABASE() AND table_name = 'processed_messages' AND column_name IN ('created_at', 'done_at')
    AND data_type <> 'datetime'""",
            message="processed_messages has timestamp columns whose type does not preserve "
            "the UTC values that the inbox writes. Alter these columns",
            heading="Columns and types",
        ),
        Check(
            query="""SELECT index_name FROM information_schema.statistics
WHERE table_schema = DATABASE() AND table_name = 'processed_messages' AND non_unique = 0 AND index_name <> 'ix_processed_messages_message_id_handler'
GROUP BY index_name
HAVING COUNT(CASE WHEN column_name NOT IN ('message_id', 'handler') THEN 1 END) = 0
    AND COUNT(CASE WHEN sub_part IS NULL THEN column_name END) < 2""",
            message="processed_messages has another unique key that would reject claims "
            "with a new (message_id, handler), such as those of a second consumer. "
            "Drop it once no writer relies on it",
            heading="Found",
        ),
        Check(
            query="""SELECT found.name
FROM (
    SELECT column_name AS name, CONCAT(
        data_type, COALESCE(CONCAT('(', character_maximum_length, ')'), ''),
        COALESCE(CONCAT(' collate ', collation_name), ''), IF(is_nullable = 'NO', ' not null', '')
    ) AS type
    FROM information_schema.columns WHERE table_schema = DATABASE() AND table_name = 'processed_messages'
) AS found
WHERE CAST(found.name AS BINARY) = 'created_at' AND CAST(found.type AS BINARY) NOT LIKE '% not null'""",
            message="processed_messages.created_at allows NULL, but retention needs the age"
            " of every row. Fill in the missing values, and add NOT NULL to the "
            "column",
            heading="Column",
        ),
        Check(
            query="""SELECT `message_id`, `handler`, COUNT(*)
FROM `processed_messages`
GROUP BY `message_id`, `handler`
HAVING COUNT(*) > 1""",
            message="processed_messages has more than one marker with the same message_id, "
            "handler. Review each group: if it represents a single message, delete "
            "all but the oldest marker",
            heading="Keys and row counts",
            reads_rows=True,
        ),
        Check(
            query="""SELECT `handler`, COUNT(*)
FROM `processed_messages`
WHERE `done_at` IS NULL
GROUP BY `handler`""",
            message="processed_messages has rows whose done_at is NULL. Their messages "
            "would be acknowledged as duplicates and never processed. First stop "
            "the code that writes such rows. Then set done_at where the message was"
            " processed, and process or move out the other rows",
            heading="Consumers and row counts",
            override="adopt_unprocessed",
            reads_rows=True,
        ),
        Check(
            query="""SELECT `handler`, COUNT(*)
FROM `processed_messages`
WHERE `handler` NOT IN ('credit', 'email')
GROUP BY `handler`""",
            message="processed_messages has rows whose handler matches no consumer of the "
            "spec, so their messages would be processed again. Set `stored_as` of "
            "each consumer to its stored value, and run `inboxgen new --amend`",
            heading="Values and row counts",
            override="adopt_unknown_consumers",
            reads_rows=True,
        ),
    ],
}


# --- Support code ---

TABLE = "processed_messages"

MAX_REPORTED_ROWS = 5


def _migrate(direction: str, statements: dict[str, tuple[str, ...]]) -> None:
    """Execute the target database's statements, or print them in offline mode."""
    dialect = _dialect_name()
    if dialect not in statements:
        logger = logging.getLogger("alembic.inbox")
        logger.warning("revision %s has no SQL for %s", revision, dialect)
        return
    if dialect == "postgresql" and any(map(_needs_autocommit, statements[dialect])):
        _require_direct_connection(direction)
    if op.get_context().as_sql:
        _print_script(direction, dialect, statements[dialect])
        return
    if dialect == "sqlite":
        _begin_immediate()
    _run_checks(direction, dialect)
    for autocommit, group in groupby(statements[dialect], _needs_autocommit):
        with op.get_context().autocommit_block() if autocommit else nullcontext():
            for statement in group:
                _execute(statement)


def _dialect_name() -> str:
    dialect = op.get_context().dialect
    # A mysql:// URL can point to MariaDB, which has different collations.
    if getattr(dialect, "is_mariadb", False):
        return "mariadb"
    return dialect.name


def _needs_autocommit(statement: str) -> bool:
    return isinstance(statement, Autocommit)


def _require_direct_connection(direction: str) -> None:
    """Abort behind a pooler, which announces a process id of its own."""
    if op.get_context().as_sql:
        note = "-- Use a direct connection: this revision changes session settings."
        op.get_context().impl.static_output(note)
        return
    connection = op.get_bind()
    backend_pid = connection.scalar(sa.text("SELECT pg_backend_pid()"))
    if backend_pid == announced_pid(connection.connection.driver_connection):
        return
    if context.get_x_argument(as_dictionary=True).get("pool_mode") != "session":
        raise CommandError(
            f"Revision {revision} needs a direct connection: a transaction pooler "
            "would pass its lock_timeout to other clients. If your pooler or proxy "
            f"keeps sessions apart, run: alembic -x pool_mode=session {direction} ..."
        )


def announced_pid(driver: Any) -> object:
    """Return the process id that the server sent when the connection was opened."""
    if hasattr(driver, "get_server_pid"):  # asyncpg
        return driver.get_server_pid()
    if hasattr(driver, "info"):  # psycopg and psycopg2
        return driver.info.backend_pid
    return int.from_bytes(getattr(driver, "_backend_key_data", b"")[:4])  # pg8000


def _text(statement: str) -> sa.TextClause:
    """Escape colons, which SQLAlchemy would read as bind parameters."""
    return sa.text(statement.replace(":", r"\:"))


def _execute(statement: str) -> None:
    with _reporting_blockers():
        op.execute(_text(statement))


@contextmanager
def _reporting_blockers() -> Generator[None, None, None]:
    """Report the blocking sessions after a lock timeout."""
    try:
        yield
    except exc.DBAPIError as error:
        if not _is_lock_timeout(error.orig):
            raise
        raise CommandError(
            "Timed out waiting for a lock on the inbox. Run the revision again. "
            f"Blocking sessions: {_blocking_sessions()}"
        ) from None


LOCK_TIMEOUT_CODES = ("55P03", "40P01", 1222, "HYT00", 1205)


def _is_lock_timeout(error: BaseException | None) -> bool:
    """Check the error code, which each driver stores in a different place."""
    argument: object = error.args[0] if error and error.args else None
    codes: list[object] = [argument]
    codes += [getattr(error, name, None) for name in ("sqlstate", "pgcode", "errno")]
    # pg8000 passes a dictionary of error fields, in which "C" is the SQLSTATE.
    get_field: object = getattr(argument, "get", None)
    if callable(get_field):
        codes.append(get_field("C"))
    # pyodbc has the error number only in its text, and mssql-python has none.
    if "(1222) (SQL" in str(error) or "]Lock request time out" in str(error):
        return True
    return any(code in LOCK_TIMEOUT_CODES for code in codes)


BLOCKING_SESSION_QUERIES = {
    "postgresql": """SELECT DISTINCT pid, usename, state, xact_start FROM pg_stat_activity
JOIN pg_locks USING (pid) JOIN pg_class ON pg_class.oid = relation
WHERE datname = current_database() AND relname IN ('processed_messages') AND granted AND pid <> pg_backend_pid()
ORDER BY xact_start""",
    "mssql": """SELECT session_id, login_name, program_name, last_request_start_time FROM sys.dm_exec_sessions
WHERE database_id = DB_ID() AND open_transaction_count > 0 AND session_id <> @@SPID
ORDER BY last_request_start_time""",
    "mysql": """SELECT DISTINCT processlist_id, processlist_user, processlist_host, processlist_time
FROM performance_schema.metadata_locks JOIN performance_schema.threads ON thread_id = owner_thread_id
WHERE object_schema = DATABASE() AND object_name IN ('processed_messages') AND processlist_id <> CONNECTION_ID()
ORDER BY processlist_time DESC""",
    "mariadb": """SELECT id, user, host, trx_started FROM information_schema.innodb_trx
JOIN information_schema.processlist ON id = trx_mysql_thread_id
WHERE db = DATABASE() AND id <> CONNECTION_ID() ORDER BY trx_started""",
}


def _blocking_sessions() -> str:
    """Describe the sessions that may hold the lock."""
    query = BLOCKING_SESSION_QUERIES[_dialect_name()]
    connection = op.get_bind()
    connection.connection.rollback()  # a failed transaction may reject queries
    try:
        rows = connection.execute(_text(query)).fetchmany(MAX_REPORTED_ROWS)
    except exc.DBAPIError:
        return f"(run this as a privileged user) {' '.join(query.split())}"
    return "; ".join(", ".join(map(str, row)) for row in rows) or "none remaining"


def _begin_immediate() -> None:
    """Make the revision atomic: Python's sqlite3 starts no transaction for DDL."""
    connection = op.get_bind()
    driver_connection = connection.connection.driver_connection
    if driver_connection is None or driver_connection.in_transaction:
        return
    try:
        connection.exec_driver_sql("BEGIN IMMEDIATE")
    except exc.OperationalError as error:
        if "locked" not in str(error.orig):
            raise
        raise CommandError(
            "The database is locked by another writer, so nothing was changed. "
            "Run the revision again."
        ) from None


def _active_checks(direction: str, dialect: str) -> list[Check]:
    """Return the checks that no `-x` argument overrides."""
    return [
        check
        for check in CHECKS.get((direction, dialect), [])
        if not _is_overridden(check)
    ]


def _is_overridden(check: Check) -> bool:
    arguments = context.get_x_argument(as_dictionary=True)
    return bool(check.override) and arguments.get(check.override) == TABLE


def _run_checks(direction: str, dialect: str) -> None:
    """Raise one CommandError for all checks that return rows."""
    failures: list[str] = []
    has_wrong_columns = False
    for check in _active_checks(direction, dialect):
        if check.reads_rows and has_wrong_columns:
            continue
        if dialect == "mssql":
            _execute("SET LOCK_TIMEOUT 5000")  # here, queries wait for writers too
        with _reporting_blockers(), op.get_bind().execute(_text(check.query)) as result:
            rows = result.fetchmany(MAX_REPORTED_ROWS)
        if not rows:
            continue
        details = "; ".join(", ".join(map(_format_value, row)) for row in rows)
        message = f"{check.message}. {check.heading}: {details}"
        if check.override:
            argument = f"{check.override}={shlex.quote(TABLE)}"
            message += f". To skip this check: alembic -x {argument} {direction} ..."
        failures.append(message)
        has_wrong_columns |= check.verifies_columns
    if failures:
        raise CommandError("\n".join(failures))


def _format_value(value: object) -> str:
    return value.hex() if isinstance(value, bytes) else str(value)


# --- Support code for offline mode (--sql) ---


class ScriptGuard(NamedTuple):
    """SQL that keeps a script safe under a client that continues after an error."""

    prologue: str = ""
    before_statement: str = ""
    epilogue: str = ""


MSSQL_UPGRADE_GUARD = ScriptGuard(
    prologue="""BEGIN TRANSACTION;
GO

SET QUOTED_IDENTIFIER ON;
SET XACT_ABORT ON;
BEGIN TRY
IF @@TRANCOUNT <> 2
    THROW 50002, N'this script must run inside exactly one transaction, the one that Alembic begins', 1;""",
    epilogue="""COMMIT;
END TRY
BEGIN CATCH
    IF @@TRANCOUNT > 0
        ROLLBACK;
    THROW;
END CATCH
GO

SET NOEXEC OFF;
SET LOCK_TIMEOUT -1;
SET XACT_ABORT OFF;
IF @@TRANCOUNT <> 1
BEGIN
    IF @@TRANCOUNT > 0
        ROLLBACK;
    RAISERROR (N'nothing was changed: the migration failed. Run SET NOEXEC OFF to use this connection again', 16, 1);
    SET NOEXEC ON;
END
GO""",
)

SQLITE_UPGRADE_GUARD = ScriptGuard(
    prologue="""-- Each schema change records a row in a temporary table. If a row is missing at the end, everything is rolled
-- back. The savepoints start a new transaction if an error has ended the previous one.
-- The final INSERT counts one row per schema version, plus any inserted at the start. If there are too few, it
-- inserts NULL, which causes the rollback. Its value is otherwise a placeholder.
-- Unless this script commits, a temporary view blocks Alembic's update of its version table.
CREATE TEMP VIEW IF NOT EXISTS "alembic_version" AS SELECT NULL AS version_num;
CREATE TEMP TABLE IF NOT EXISTS inboxgen_step (mark NOT NULL UNIQUE);
BEGIN IMMEDIATE;
SAVEPOINT inboxgen_step;
INSERT INTO inboxgen_step VALUES ('begun');
DROP VIEW temp."alembic_version";""",
    before_statement="""INSERT OR IGNORE INTO inboxgen_step SELECT schema_version FROM pragma_schema_version;
SAVEPOINT inboxgen_step;""",
    epilogue="""INSERT OR IGNORE INTO inboxgen_step SELECT schema_version FROM pragma_schema_version;
INSERT OR ROLLBACK INTO inboxgen_step SELECT CASE WHEN COUNT(*) >= 2 THEN 'all' END FROM inboxgen_step;
INSERT OR ROLLBACK INTO inboxgen_step SELECT CASE WHEN 'begun' IN (SELECT mark FROM inboxgen_step) AND EXISTS (SELECT 1 FROM sqlite_master WHERE type = 'index' AND name = 'ix_processed_messages_message_id_handler') THEN 'last' END;
DROP TABLE temp.inboxgen_step;
COMMIT;""",
)

MYSQL_UPGRADE_GUARD = ScriptGuard(
    prologue="""SET NAMES utf8mb4;
-- An error makes this session read-only. Reconnect before you run the script again.
SET @inbox_script = 1;""",
    before_statement="SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);",
    epilogue="SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);",
)

MARIADB_UPGRADE_GUARD = ScriptGuard(
    prologue="""SET NAMES utf8mb4;
-- An error makes this session read-only. Reconnect before you run the script again.
SET @inbox_script = (SELECT 1 FROM (SELECT 1) AS own);""",
    before_statement="SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);",
    epilogue="SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);",
)

SCRIPT_GUARDS = {
    ("upgrade", "mssql"): MSSQL_UPGRADE_GUARD,
    ("upgrade", "sqlite"): SQLITE_UPGRADE_GUARD,
    ("upgrade", "mysql"): MYSQL_UPGRADE_GUARD,
    ("upgrade", "mariadb"): MARIADB_UPGRADE_GUARD,
}


def _print_script(direction: str, dialect: str, statements: Sequence[str]) -> None:
    """Print this revision's part of the offline script."""
    guard = SCRIPT_GUARDS.get((direction, dialect), ScriptGuard())
    _print_guard(guard.prologue)
    if (direction, dialect) in CHECKS:
        _print_checks(direction, dialect)
    for autocommit, group in groupby(statements, _needs_autocommit):
        with op.get_context().autocommit_block() if autocommit else nullcontext():
            for statement in group:
                _print_statement(guard, f"{statement};")
    _print_guard(guard.epilogue)


def _print_guard(sql: str) -> None:
    migration = op.get_context()
    # env.py can configure another batch separator.
    separator = getattr(migration.impl, "batch_separator", "")
    sql = sql.replace("\nGO", f"\n{separator}")
    # env.py can configure another version table.
    sql = sql.replace('"alembic_version"', f'"{migration.version_table}"')
    if sql:
        migration.impl.static_output(sql)


def _print_statement(guard: ScriptGuard, sql: str) -> None:
    prefix = guard.before_statement
    if sql.startswith("EXECUTE "):
        prefix = ""  # guarded by the PREPARE before it and the DEALLOCATE after it
    op.get_context().impl.static_output(f"{prefix}\n{sql}".lstrip())


# Statements that fail if a check's query returns a row.
ABORT_STATEMENTS = {
    "postgresql": """DO $inbox$ BEGIN
IF EXISTS (
{query}
) THEN RAISE EXCEPTION USING MESSAGE = '{advice}'; END IF;
END $inbox$;""",
    "mssql": """SET LOCK_TIMEOUT 5000;
IF EXISTS (
{query}
) THROW 50003, N'{advice}', 1;""",
    "sqlite": """INSERT OR ROLLBACK INTO inboxgen_step SELECT NULL WHERE EXISTS (
{query}
);""",
    "mysql": """SET @inbox_check = (SELECT 1 FROM (SELECT 1 UNION ALL SELECT 2) AS twice WHERE EXISTS (
{query}
));""",
    "mariadb": """SET @inbox_check = (SELECT 1 FROM (SELECT 1 UNION ALL SELECT 2) AS twice WHERE EXISTS (
{query}
));""",
}


def _print_checks(direction: str, dialect: str) -> None:
    """Print the safety checks as statements that abort the script."""
    guard = SCRIPT_GUARDS.get((direction, dialect), ScriptGuard())
    migration = op.get_context()
    if dialect == "postgresql":
        # If a check fails, the script's later transactions stay read-only.
        with migration.autocommit_block():
            migration.impl.static_output(
                "SET default_transaction_read_only = on; -- stays read-only unless all checks pass"
            )
        migration.impl.static_output("SET TRANSACTION READ WRITE;")
    for check in _active_checks(direction, dialect):
        explanation = f"{check.message}. {check.heading}"
        comment = f"-- Abort if this query returns a row. {explanation}:"
        sql = ABORT_STATEMENTS[dialect].replace("{query}", check.query)
        sql = sql.replace("{advice}", check.message.replace("'", "''"))
        _print_statement(guard, f"{comment}\n{sql}")
    if dialect == "postgresql":
        migration.impl.static_output("SET default_transaction_read_only = off;")
