-- Downgrade script for this revision.
--
-- Locks: Each statement that needs an exclusive lock waits at most 2 seconds for it and blocks writers meanwhile. If it times out, run the revision again.
--
-- Use a direct connection: a transaction pooler would pass this script's settings to other clients.
--
-- This script does not update Alembic's version. Afterwards, run `alembic stamp 46aec7533a2e`.

SET default_transaction_read_only = on; -- stays read-only unless all checks pass
BEGIN;
SET TRANSACTION READ WRITE;

-- Abort if this query returns a row. Row-level security may hide rows from this revision's checks. Run it as a role with BYPASSRLS. Table:
DO $inbox$ BEGIN
IF EXISTS (
SELECT '"inbox"' WHERE row_security_active(to_regclass('"inbox"'))
) THEN RAISE EXCEPTION USING MESSAGE = 'Row-level security may hide rows from this revision''s checks. Run it as a role with BYPASSRLS'; END IF;
END $inbox$;

-- Abort if this query returns a row. inbox has more than one marker with the same message_id, consumer. Review each group: if it represents a single message, delete all but the oldest marker. Keys and row counts:
DO $inbox$ BEGIN
IF EXISTS (
SELECT "message_id", "consumer", COUNT(*)
FROM "inbox"
GROUP BY "message_id", "consumer"
HAVING COUNT(*) > 1
) THEN RAISE EXCEPTION USING MESSAGE = 'inbox has more than one marker with the same message_id, consumer. Review each group: if it represents a single message, delete all but the oldest marker'; END IF;
END $inbox$;

SET default_transaction_read_only = off;

COMMIT;

SET lock_timeout = '2s';

DO $inbox$
BEGIN
    IF EXISTS (SELECT FROM pg_index WHERE indexrelid = to_regclass('"uq_inbox_message_id_consumer"')
        AND indrelid = to_regclass('"inbox"') AND NOT indisvalid) THEN
        DROP INDEX IF EXISTS "uq_inbox_message_id_consumer";
    END IF;
END
$inbox$;

SET lock_timeout = 0;

CREATE UNIQUE INDEX CONCURRENTLY IF NOT EXISTS "uq_inbox_message_id_consumer" ON "inbox" ("message_id", "consumer");

RESET lock_timeout;

BEGIN;

SET LOCAL lock_timeout = '2s';

DO $inbox$
BEGIN
    IF NOT EXISTS (
        SELECT FROM pg_index WHERE indexrelid = to_regclass('"uq_inbox_message_id_consumer"') AND indisvalid AND indisready
        AND indrelid = to_regclass('"inbox"') AND indisunique AND indimmediate
        AND indpred IS NULL AND indexprs IS NULL AND indnkeyatts = 2 AND ARRAY(
            SELECT attname::text FROM unnest(indkey) WITH ORDINALITY AS part (number, place)
            JOIN pg_attribute ON attrelid = indrelid AND attnum = number ORDER BY place
        ) = ARRAY['message_id', 'consumer']
    ) THEN
        RAISE EXCEPTION USING MESSAGE = 'the unique key "uq_inbox_message_id_consumer" is missing or invalid: run this again, or rename the object that has its name';
    END IF;
END
$inbox$;

ALTER TABLE "inbox" ADD CONSTRAINT "uq_inbox_message_id_consumer" UNIQUE USING INDEX "uq_inbox_message_id_consumer";

ALTER TABLE "inbox" ALTER COLUMN "tenant" SET DEFAULT -1;

COMMIT;
