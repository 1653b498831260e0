-- Alembic makes this change. Read this script to review it, or run it instead, but never run both.
--
-- Wait until no instance uses the old column names: it would fail on every message. Migrate first, then deploy the
-- second release. Once every instance runs it, run `inboxgen new ... --settled`.
--
-- The table is named inbox again. On PostgreSQL, the previous release keeps working through the view inbox_next.
--
-- Readers and writers can be blocked until the commit. After a lock timeout (2 seconds), run it again.
--
-- Run with `psql -v ON_ERROR_STOP=1 -f FILE`.
-- This script does not update Alembic's version. Afterwards, run `alembic stamp e9c1773bd377`.

BEGIN;

SET LOCAL lock_timeout = '2s';

DROP VIEW IF EXISTS "inbox";

DO $$ BEGIN
    IF EXISTS (SELECT FROM pg_trigger JOIN pg_proc ON pg_proc.oid = tgfoid
            WHERE tgrelid = to_regclass('"inbox_next"') AND proname = 'citus_truncate_trigger') THEN
        RAISE 'Citus cannot write through the view that a rename '
              'needs. Restore the names, and run inboxgen new SPEC '
              '--amend.';
    END IF;
END $$;

ALTER TABLE "inbox_next" RENAME TO "inbox";

DO $$ BEGIN
    IF current_setting('server_version_num')::int < 150000
    AND (SELECT relrowsecurity FROM pg_class WHERE oid = '"inbox"'::regclass) THEN
        RAISE 'Before PostgreSQL 15, the view that a rename needs '
              'would bypass row-level security. Upgrade the server, '
              'or see inboxgen explain docs/migrations.md.';
    END IF;
END $$;

CREATE VIEW "inbox_next" AS
SELECT "id", "event_id", "consumer", "received_at", "processed_at" FROM "inbox";

DO $$ DECLARE
    item record;
BEGIN
    -- By default, a view bypasses the table's row-level security.
    IF current_setting('server_version_num')::int >= 150000 THEN
        ALTER VIEW "inbox_next" SET (security_invoker = true);
    END IF;
    -- The view gets the privileges of the table.
    FOR item IN
        SELECT acl.* FROM pg_class, aclexplode(relacl) AS acl
        WHERE oid = '"inbox"'::regclass
        AND privilege_type IN ('SELECT', 'INSERT', 'UPDATE', 'DELETE')
    LOOP
        EXECUTE 'GRANT ' || item.privilege_type || ' ON "inbox_next" TO '
            || CASE item.grantee WHEN 0 THEN 'PUBLIC'
            ELSE item.grantee::regrole::text END;
    END LOOP;
END $$;

COMMIT;
