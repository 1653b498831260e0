-- Wait until no instance uses the old column names. Migrate first, then deploy the second release. Run `inboxgen new ... --settled` to retire the name inbox_next once every instance runs the new code.
--
-- This revision renames the table back to inbox. On PostgreSQL, the previous release keeps working through the view inbox_next. On SQL Server, the previous release keeps working through the synonym inbox_next. On SQLite, stop the previous release first: it cannot find the table and acknowledges no messages. On MySQL and MariaDB, the previous release keeps working through the view inbox_next. Messages that arrive between the rename and the creation of the view fail and are redelivered.
--
-- An instance that still uses the old column names fails on every message and acknowledges none.
--
-- Locks: Writes continue during the change, except while a statement waits for its metadata lock, for at most 5 seconds. If it times out, run the revision again.
--
-- This script does not update Alembic's version. Afterwards, run `alembic stamp e9c1773bd377`.

SET NAMES utf8mb4;
-- An error makes this session read-only. Reconnect before you run the script again.
SET @inbox_script = 1;

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
SET SESSION lock_wait_timeout = 5, sql_mode = CONCAT(@@sql_mode, ',STRICT_ALL_TABLES');

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
SET @inbox_step = IF(NOT EXISTS (SELECT 1 FROM information_schema.tables WHERE table_schema = DATABASE() AND table_name = 'inbox' AND table_type = 'VIEW'), 'DO 0', 'DROP VIEW `inbox`');

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
PREPARE inbox_step FROM @inbox_step;

EXECUTE inbox_step;

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
DEALLOCATE PREPARE inbox_step;

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
SET @inbox_step = IF(NOT EXISTS (SELECT 1 FROM information_schema.tables WHERE table_schema = DATABASE() AND table_name = 'inbox_next' AND table_type = 'BASE TABLE'), 'DO 0', 'RENAME TABLE `inbox_next` TO `inbox`');

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
PREPARE inbox_step FROM @inbox_step;

EXECUTE inbox_step;

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
DEALLOCATE PREPARE inbox_step;

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
CREATE OR REPLACE SQL SECURITY DEFINER VIEW `inbox_next` AS SELECT `id`, `event_id`, `consumer`, `received_at`, `processed_at` FROM `inbox`;

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
SET SESSION lock_wait_timeout = DEFAULT, sql_mode = DEFAULT;

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
