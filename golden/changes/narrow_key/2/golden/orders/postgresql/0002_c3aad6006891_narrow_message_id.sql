-- Code first: the new code rejects keys that no longer fit. Migrate once every instance runs the new code. This revision aborts if a stored key does not fit the new type.
--
-- An instance still running the previous release gets a database error for such a key, and does not acknowledge the message.
--
-- Locks: Writers are blocked while the server scans the whole table. Each statement that needs an exclusive lock waits at most 2 seconds for it and blocks writers meanwhile. If it times out, run the revision again.
--
-- Use a direct connection: a transaction pooler would pass this script's settings to other clients.
--
-- This script does not update Alembic's version. Afterwards, run `alembic stamp c3aad6006891`.

SET default_transaction_read_only = on; -- stays read-only unless all checks pass
BEGIN;
SET TRANSACTION READ WRITE;

-- Abort if this query returns a row. Row-level security may hide rows from this revision's checks. Run it as a role with BYPASSRLS. Table:
DO $inbox$ BEGIN
IF EXISTS (
SELECT '"inbox"' WHERE row_security_active(to_regclass('"inbox"'))
) THEN RAISE EXCEPTION USING MESSAGE = 'Row-level security may hide rows from this revision''s checks. Run it as a role with BYPASSRLS'; END IF;
END $inbox$;

-- Abort if this query returns a row. inbox has markers whose message_id is longer than 100. Delete them once their messages can no longer be redelivered, or keep the current length. Values and lengths:
DO $inbox$ BEGIN
IF EXISTS (
SELECT "message_id", CHAR_LENGTH("message_id")
FROM "inbox"
WHERE CHAR_LENGTH("message_id") > 100
) THEN RAISE EXCEPTION USING MESSAGE = 'inbox has markers whose message_id is longer than 100. Delete them once their messages can no longer be redelivered, or keep the current length'; END IF;
END $inbox$;

SET default_transaction_read_only = off;

SET LOCAL lock_timeout = '2s';

ALTER TABLE "inbox" ALTER COLUMN "message_id" TYPE VARCHAR(100) COLLATE "C";

COMMIT;
