-- Migrate first, then deploy the code. This revision adopts an existing table as the inbox: it keeps the rows and adds the deduplication key. It aborts if the table does not match the spec, could reject valid claims, or has duplicate keys.
--
-- Existing writers keep working, but get a unique violation if they insert the same key twice.
--
-- The downgrade keeps both the table and the key.
--
-- Locks: Each statement that needs an exclusive lock waits at most 2 seconds for it and blocks writers meanwhile. If it times out, run the revision again.
--
-- Use a direct connection: a transaction pooler would pass this script's settings to other clients.
--
-- This script does not update Alembic's version. Afterwards, run `alembic stamp a7ca4c2194db`.

SET default_transaction_read_only = on; -- stays read-only unless all checks pass
BEGIN;
SET TRANSACTION READ WRITE;

-- Abort if this query returns a row. processed_messages is not a plain table. The inbox needs a durable, transactional table with exactly this name. Found:
DO $inbox$ BEGIN
IF EXISTS (
SELECT relkind, relpersistence FROM pg_class
WHERE oid = to_regclass('"processed_messages"') AND (relkind <> 'r' OR relpersistence <> 'p'
    OR EXISTS (SELECT FROM pg_inherits WHERE pg_class.oid IN (inhrelid, inhparent)))
) THEN RAISE EXCEPTION USING MESSAGE = 'processed_messages is not a plain table. The inbox needs a durable, transactional table with exactly this name'; END IF;
END $inbox$;

-- Abort if this query returns a row. The columns of processed_messages do not match the spec. Alter the table or change the spec. If a column has another name in the table, map it with `names`. Columns, expected types and actual types:
DO $inbox$ BEGIN
IF EXISTS (
SELECT wanted.name, wanted.type, COALESCE(found.type, 'missing from the table')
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
        AND found.type NOT LIKE 'character varying(1__)%')))
) THEN RAISE EXCEPTION USING MESSAGE = 'The columns of processed_messages do not match the spec. Alter the table or change the spec. If a column has another name in the table, map it with `names`'; END IF;
END $inbox$;

-- Abort if this query returns a row. processed_messages has required columns that a claim does not set. Give each a default, and make id auto-incrementing. Columns:
DO $inbox$ BEGIN
IF EXISTS (
SELECT attname FROM pg_attribute
WHERE attrelid = to_regclass('"processed_messages"') AND attnum > 0 AND NOT attisdropped AND attname NOT IN ('message_id', 'handler', 'created_at', 'done_at')
    AND (attnotnull OR attname = 'id') AND NOT atthasdef AND attidentity = ''
) THEN RAISE EXCEPTION USING MESSAGE = 'processed_messages has required columns that a claim does not set. Give each a default, and make id auto-incrementing'; END IF;
END $inbox$;

-- Abort if this query returns a row. ix_processed_messages_message_id_handler already exists, but is not the deduplication key that `uniqueness: unique-index` requires on processed_messages. Choose another name with `names: {dedup_key: ...}`, or change `uniqueness`. Found:
DO $inbox$ BEGIN
IF EXISTS (
SELECT pg_get_indexdef(indexrelid) FROM pg_index
WHERE indexrelid = to_regclass('"ix_processed_messages_message_id_handler"') AND indisvalid AND (
    EXISTS (SELECT FROM pg_collation WHERE oid = ANY (indcollation) AND NOT collisdeterministic)
    OR NOT (indrelid = to_regclass('"processed_messages"') AND indisunique AND indimmediate
        AND indpred IS NULL AND indexprs IS NULL AND indnkeyatts = 2 AND ARRAY(
            SELECT attname::text FROM unnest(indkey) WITH ORDINALITY AS part (number, place)
            JOIN pg_attribute ON attrelid = indrelid AND attnum = number ORDER BY place
        ) = ARRAY['message_id', 'handler']
        AND NOT EXISTS (SELECT FROM pg_constraint WHERE conindid = indexrelid AND contype IN ('p', 'u')))
)
) THEN RAISE EXCEPTION USING MESSAGE = 'ix_processed_messages_message_id_handler already exists, but is not the deduplication key that `uniqueness: unique-index` requires on processed_messages. Choose another name with `names: {dedup_key: ...}`, or change `uniqueness`'; END IF;
END $inbox$;

-- Abort if this query returns a row. processed_messages has timestamp columns whose type does not preserve the UTC values that the inbox writes. Alter these columns. Columns and types:
DO $inbox$ BEGIN
IF EXISTS (
SELECT attname, format_type(atttypid, atttypmod) FROM pg_attribute
WHERE attrelid = to_regclass('"processed_messages"') AND attname IN ('created_at', 'done_at') AND atttypid <> 'timestamptz'::regtype
) THEN RAISE EXCEPTION USING MESSAGE = 'processed_messages has timestamp columns whose type does not preserve the UTC values that the inbox writes. Alter these columns'; END IF;
END $inbox$;

-- Abort if this query returns a row. processed_messages has another unique key that would reject claims with a new (message_id, handler), such as those of a second consumer. Drop it once no writer relies on it. Found:
DO $inbox$ BEGIN
IF EXISTS (
SELECT indexrelid::regclass, pg_get_indexdef(indexrelid) FROM pg_index, LATERAL (SELECT ARRAY(
    SELECT attname::text FROM pg_attribute
    WHERE attrelid = indrelid AND attnum = ANY ((indkey::int2[])[:indnkeyatts - 1])
) AS names) AS columns
WHERE indrelid = to_regclass('"processed_messages"') AND indexrelid IS DISTINCT FROM to_regclass('"ix_processed_messages_message_id_handler"')
    AND (indisunique OR indisexclusion) AND names <@ ARRAY['message_id', 'handler']
    AND NOT (names @> ARRAY['message_id', 'handler'] AND indimmediate AND NOT EXISTS (
        SELECT FROM pg_collation WHERE oid = ANY (indcollation) AND NOT collisdeterministic
    ))
) THEN RAISE EXCEPTION USING MESSAGE = 'processed_messages has another unique key that would reject claims with a new (message_id, handler), such as those of a second consumer. Drop it once no writer relies on it'; END IF;
END $inbox$;

-- Abort if this query returns a row. processed_messages has a trigger, rule or similar object that could discard the row of a claim. Drop it. You can re-create a trigger afterwards if it preserves every insert. Found:
DO $inbox$ BEGIN
IF EXISTS (
SELECT 'trigger', tgname FROM pg_trigger JOIN pg_proc ON pg_proc.oid = tgfoid
WHERE tgrelid = to_regclass('"processed_messages"') AND tgenabled IN ('O', 'A')
    AND tgtype & 7 = 7 AND prosrc ~* '\mreturn\s+null\M' -- for each row, before insert
UNION ALL
SELECT 'rule', rulename FROM pg_rewrite
WHERE ev_class = to_regclass('"processed_messages"') AND ev_enabled IN ('O', 'A') AND ev_type IN ('2', '3') -- update, insert
) THEN RAISE EXCEPTION USING MESSAGE = 'processed_messages has a trigger, rule or similar object that could discard the row of a claim. Drop it. You can re-create a trigger afterwards if it preserves every insert'; END IF;
END $inbox$;

-- Abort if this query returns a row. processed_messages.created_at allows NULL, but retention needs the age of every row. Fill in the missing values, and add NOT NULL to the column. Column:
DO $inbox$ BEGIN
IF EXISTS (
SELECT found.name
FROM (
    SELECT attname AS name, format_type(atttypid, atttypmod)
        || CASE WHEN collisdeterministic IS FALSE THEN ' nondeterministic' ELSE '' END
        || CASE WHEN attnotnull THEN ' not null' ELSE '' END AS type
    FROM pg_attribute LEFT JOIN pg_collation ON pg_collation.oid = attcollation
    WHERE attrelid = to_regclass('"processed_messages"') AND attnum > 0 AND NOT attisdropped
) AS found
WHERE found.name = 'created_at' AND found.type NOT LIKE '% not null'
) THEN RAISE EXCEPTION USING MESSAGE = 'processed_messages.created_at allows NULL, but retention needs the age of every row. Fill in the missing values, and add NOT NULL to the column'; END IF;
END $inbox$;

-- Abort if this query returns a row. Row-level security may hide rows from this revision's checks. Run it as a role with BYPASSRLS. Table:
DO $inbox$ BEGIN
IF EXISTS (
SELECT '"processed_messages"' WHERE row_security_active(to_regclass('"processed_messages"'))
) THEN RAISE EXCEPTION USING MESSAGE = 'Row-level security may hide rows from this revision''s checks. Run it as a role with BYPASSRLS'; END IF;
END $inbox$;

-- Abort if this query returns a row. processed_messages has more than one marker with the same message_id, handler. Review each group: if it represents a single message, delete all but the oldest marker. Keys and row counts:
DO $inbox$ BEGIN
IF EXISTS (
SELECT "message_id", "handler", COUNT(*)
FROM "processed_messages"
GROUP BY "message_id", "handler"
HAVING COUNT(*) > 1
) THEN RAISE EXCEPTION USING MESSAGE = 'processed_messages has more than one marker with the same message_id, handler. Review each group: if it represents a single message, delete all but the oldest marker'; END IF;
END $inbox$;

-- Abort if this query returns a row. Row-level security may hide rows from this revision's checks. Run it as a role with BYPASSRLS. Table:
DO $inbox$ BEGIN
IF EXISTS (
SELECT '"processed_messages"' WHERE row_security_active(to_regclass('"processed_messages"'))
) THEN RAISE EXCEPTION USING MESSAGE = 'Row-level security may hide rows from this revision''s checks. Run it as a role with BYPASSRLS'; END IF;
END $inbox$;

-- Abort if this query returns a row. processed_messages has rows whose done_at is NULL. Their messages would be acknowledged as duplicates and never processed. First stop the code that writes such rows. Then set done_at where the message was processed, and process or move out the other rows. Consumers and row counts:
DO $inbox$ BEGIN
IF EXISTS (
SELECT "handler", COUNT(*)
FROM "processed_messages"
WHERE "done_at" IS NULL
GROUP BY "handler"
) THEN RAISE EXCEPTION USING MESSAGE = 'processed_messages has rows whose done_at is NULL. Their messages would be acknowledged as duplicates and never processed. First stop the code that writes such rows. Then set done_at where the message was processed, and process or move out the other rows'; END IF;
END $inbox$;

-- Abort if this query returns a row. Row-level security may hide rows from this revision's checks. Run it as a role with BYPASSRLS. Table:
DO $inbox$ BEGIN
IF EXISTS (
SELECT '"processed_messages"' WHERE row_security_active(to_regclass('"processed_messages"'))
) THEN RAISE EXCEPTION USING MESSAGE = 'Row-level security may hide rows from this revision''s checks. Run it as a role with BYPASSRLS'; END IF;
END $inbox$;

-- Abort if this query returns a row. processed_messages has rows whose handler matches no consumer of the spec, so their messages would be processed again. Set `stored_as` of each consumer to its stored value, and run `inboxgen new --amend`. Values and row counts:
DO $inbox$ BEGIN
IF EXISTS (
SELECT "handler", COUNT(*)
FROM "processed_messages"
WHERE "handler" NOT IN ('credit', 'email')
GROUP BY "handler"
) THEN RAISE EXCEPTION USING MESSAGE = 'processed_messages has rows whose handler matches no consumer of the spec, so their messages would be processed again. Set `stored_as` of each consumer to its stored value, and run `inboxgen new --amend`'; END IF;
END $inbox$;

SET default_transaction_read_only = off;

COMMIT;

SET lock_timeout = '2s';

DO $inbox$
BEGIN
    IF EXISTS (SELECT FROM pg_index WHERE indexrelid = to_regclass('"ix_processed_messages_message_id_handler"')
        AND indrelid = to_regclass('"processed_messages"') AND NOT indisvalid) THEN
        DROP INDEX IF EXISTS "ix_processed_messages_message_id_handler";
    END IF;
END
$inbox$;

SET lock_timeout = 0;

CREATE UNIQUE INDEX CONCURRENTLY IF NOT EXISTS "ix_processed_messages_message_id_handler" ON "processed_messages" ("message_id", "handler");

RESET lock_timeout;

BEGIN;

SET LOCAL lock_timeout = '2s';

DO $inbox$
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
$inbox$;

COMMIT;
