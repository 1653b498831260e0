-- Migrate once every instance runs the new code. This revision drops the old deduplication key. If markers with the backfill value are still within the retention period, it aborts and reports when they expire.
--
-- To skip that check: `alembic -x settle_inbox=<table> upgrade ...`.
--
-- An instance still running the previous release fails on every message and acknowledges none.
--
-- The downgrade aborts if the markers are not unique under the old key.
--
-- Locks: Each statement that needs an exclusive lock waits at most 2 seconds for it and blocks writers meanwhile. If it times out, run the revision again.
--
-- Use a direct connection: a transaction pooler would pass this script's settings to other clients.
--
-- This script does not update Alembic's version. Afterwards, run `alembic stamp ca9c69ed1097`.

SET default_transaction_read_only = on; -- stays read-only unless all checks pass
BEGIN;
SET TRANSACTION READ WRITE;

-- Abort if this query returns a row. Row-level security may hide rows from this revision's checks. Run it as a role with BYPASSRLS. Table:
DO $inbox$ BEGIN
IF EXISTS (
SELECT '"inbox"' WHERE row_security_active(to_regclass('"inbox"'))
) THEN RAISE EXCEPTION USING MESSAGE = 'Row-level security may hide rows from this revision''s checks. Run it as a role with BYPASSRLS'; END IF;
END $inbox$;

-- Abort if this query returns a row. inbox has markers with the backfilled tenant. Without the old key, their messages would be processed twice if redelivered. Wait until they expire. Count, newest timestamp and expiry time:
DO $inbox$ BEGIN
IF EXISTS (
SELECT * FROM (
SELECT COUNT(*) AS total, MAX(COALESCE("processed_at", "received_at")) AS newest, MAX(COALESCE("processed_at", "received_at")) + INTERVAL '435000 seconds' AS expiry
FROM "inbox"
WHERE "tenant" = 'main' AND COALESCE("processed_at", "received_at") > statement_timestamp() - INTERVAL '435000 seconds'
) AS counted WHERE total > 0
) THEN RAISE EXCEPTION USING MESSAGE = 'inbox has markers with the backfilled tenant. Without the old key, their messages would be processed twice if redelivered. Wait until they expire'; END IF;
END $inbox$;

SET default_transaction_read_only = off;

SET LOCAL lock_timeout = '2s';

ALTER TABLE "inbox" ALTER COLUMN "tenant" DROP DEFAULT;

DO $inbox$
BEGIN
    IF NOT EXISTS (
        SELECT FROM pg_index WHERE indexrelid = to_regclass('"ix_inbox_message_id_tenant_consumer"') AND indisvalid AND indisready
        AND indrelid = to_regclass('"inbox"') AND indisunique AND indimmediate
        AND indpred IS NULL AND indexprs IS NULL AND indnkeyatts = 3 AND ARRAY(
            SELECT attname::text FROM unnest(indkey) WITH ORDINALITY AS part (number, place)
            JOIN pg_attribute ON attrelid = indrelid AND attnum = number ORDER BY place
        ) = ARRAY['message_id', 'tenant', 'consumer']
    ) THEN
        RAISE EXCEPTION USING MESSAGE = 'the unique key "ix_inbox_message_id_tenant_consumer" is missing or invalid: run this again, or rename the object that has its name';
    END IF;
END
$inbox$;

DO $inbox$
BEGIN
    IF EXISTS (SELECT FROM pg_index WHERE indexrelid = to_regclass('"ix_inbox_message_id_consumer"')
        AND indrelid = to_regclass('"inbox"')) THEN
        DROP INDEX IF EXISTS "ix_inbox_message_id_consumer";
    END IF;
END
$inbox$;

COMMIT;
