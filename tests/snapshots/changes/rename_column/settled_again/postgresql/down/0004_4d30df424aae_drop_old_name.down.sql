-- Alembic makes this change. Read this script to review it, or run it instead, but never run both.
--
-- Downgrade script for this revision. Reverse the order of deployment that its upgrade states.
--
-- Readers and writers can be blocked until the commit. After a lock timeout (2 seconds), run it again.
--
-- Run with `psql -v ON_ERROR_STOP=1 -f FILE`.
-- This script does not update Alembic's version. Afterwards, run `alembic stamp e9c1773bd377`.

BEGIN;

SET LOCAL lock_timeout = '2s';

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
