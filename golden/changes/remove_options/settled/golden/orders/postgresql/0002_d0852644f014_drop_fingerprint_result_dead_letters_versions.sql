-- Migrate once every instance runs the new code. This revision drops the columns or tables that the spec no longer needs, including their data.
--
-- An instance still running the previous release fails on every message and acknowledges none.
--
-- Locks: Each statement that needs an exclusive lock waits at most 2 seconds for it and blocks writers meanwhile. If it times out, run the revision again.
--
-- Use a direct connection: a transaction pooler would pass this script's settings to other clients.
--
-- This script does not update Alembic's version. Afterwards, run `alembic stamp d0852644f014`.

SET default_transaction_read_only = on; -- stays read-only unless all checks pass
BEGIN;
SET TRANSACTION READ WRITE;

-- Abort if this query returns a row. Row-level security may hide rows from this revision's checks. Run it as a role with BYPASSRLS. Table:
DO $inbox$ BEGIN
IF EXISTS (
SELECT '"orders_dead_letters"' WHERE row_security_active(to_regclass('"orders_dead_letters"'))
) THEN RAISE EXCEPTION USING MESSAGE = 'Row-level security may hide rows from this revision''s checks. Run it as a role with BYPASSRLS'; END IF;
END $inbox$;

-- Abort if this query returns a row. orders_dead_letters holds unprocessed messages. Replay or drop them first. Consumers and row counts:
DO $inbox$ BEGIN
IF EXISTS (
SELECT "consumer", COUNT(*)
FROM "orders_dead_letters"
WHERE "state" = 'dead'
GROUP BY "consumer"
) THEN RAISE EXCEPTION USING MESSAGE = 'orders_dead_letters holds unprocessed messages. Replay or drop them first'; END IF;
END $inbox$;

SET default_transaction_read_only = off;

SET LOCAL lock_timeout = '2s';

DROP TABLE IF EXISTS "orders_dead_letters";

DROP TABLE IF EXISTS "orders_versions";

ALTER TABLE "inbox"
    DROP COLUMN IF EXISTS "fingerprint",
    DROP COLUMN IF EXISTS "result";

COMMIT;
