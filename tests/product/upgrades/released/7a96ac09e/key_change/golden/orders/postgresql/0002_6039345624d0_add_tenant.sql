-- Migrate first, then deploy the code. Run `inboxgen new ... --settled` once every instance runs the new code and the
-- older markers have expired.
--
-- Until then, both unique keys are enforced, and the previous release keeps working.
--
-- Writers are blocked until the commit. After a lock timeout (2 seconds), run it again. The index build waits for older
-- transactions, but does not block writers.
--
-- Run with `psql -v ON_ERROR_STOP=1 -f FILE`.
-- This script does not update Alembic's version. Afterwards, run `alembic stamp 6039345624d0`.

BEGIN;

SET LOCAL lock_timeout = '2s';

ALTER TABLE "inbox" ADD COLUMN IF NOT EXISTS "tenant" VARCHAR(40) COLLATE "C" DEFAULT 'main' NOT NULL;

DO $$ BEGIN
    -- An interrupted build leaves an invalid index.
    IF EXISTS (
        SELECT FROM pg_index WHERE indrelid = '"inbox"'::regclass
        AND indexrelid = to_regclass('"ix_inbox_message_id_tenant_consumer"')
        AND NOT indisvalid
    ) THEN
        DROP INDEX IF EXISTS "ix_inbox_message_id_tenant_consumer";
    END IF;
END $$;

COMMIT;

CREATE UNIQUE INDEX CONCURRENTLY IF NOT EXISTS "ix_inbox_message_id_tenant_consumer"
    ON "inbox" ("message_id", "tenant", "consumer");

BEGIN;

SET LOCAL lock_timeout = '2s';

-- Fails unless a valid unique key has these columns.
INSERT INTO "inbox" SELECT WHERE false
ON CONFLICT ("message_id", "tenant", "consumer") DO NOTHING;

COMMIT;
