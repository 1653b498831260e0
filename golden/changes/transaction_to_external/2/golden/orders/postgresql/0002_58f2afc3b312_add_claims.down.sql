-- Downgrade script for this revision.
--
-- Locks: Each statement that needs an exclusive lock waits at most 2 seconds for it and blocks writers meanwhile. If it times out, run the revision again.
--
-- Use a direct connection: a transaction pooler would pass this script's settings to other clients.
--
-- This script does not update Alembic's version. Afterwards, run `alembic stamp 3076edbbaeaa`.

SET default_transaction_read_only = on; -- stays read-only unless all checks pass
BEGIN;
SET TRANSACTION READ WRITE;

-- Abort if this query returns a row. Row-level security may hide rows from this revision's checks. Run it as a role with BYPASSRLS. Table:
DO $inbox$ BEGIN
IF EXISTS (
SELECT '"inbox"' WHERE row_security_active(to_regclass('"inbox"'))
) THEN RAISE EXCEPTION USING MESSAGE = 'Row-level security may hide rows from this revision''s checks. Run it as a role with BYPASSRLS'; END IF;
END $inbox$;

-- Abort if this query returns a row. inbox has incomplete claims. Without the column state, they would count as processed messages. Complete, release or delete them first. States and row counts:
DO $inbox$ BEGIN
IF EXISTS (
SELECT "state", COUNT(*)
FROM "inbox"
WHERE "state" <> 'done'
GROUP BY "state"
) THEN RAISE EXCEPTION USING MESSAGE = 'inbox has incomplete claims. Without the column state, they would count as processed messages. Complete, release or delete them first'; END IF;
END $inbox$;

SET default_transaction_read_only = off;

SET LOCAL lock_timeout = '2s';

DO $inbox$
BEGIN
    IF EXISTS (SELECT FROM pg_index WHERE indexrelid = to_regclass('"ix_orders_unfinished"')
        AND indrelid = to_regclass('"inbox"')) THEN
        DROP INDEX IF EXISTS "ix_orders_unfinished";
    END IF;
END
$inbox$;

ALTER TABLE "inbox"
    DROP COLUMN IF EXISTS "state",
    DROP COLUMN IF EXISTS "token",
    DROP COLUMN IF EXISTS "leased_until",
    DROP COLUMN IF EXISTS "attempt",
    DROP COLUMN IF EXISTS "reason",
    DROP COLUMN IF EXISTS "claim_idempotency_key";

COMMIT;
