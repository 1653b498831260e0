-- Downgrade script for this revision.
--
-- Locks: Writes continue during the change, except while a statement waits for its metadata lock, for at most 5 seconds. If it times out, run the revision again.
--
-- This script does not update Alembic's version. Afterwards, run `alembic stamp 977640987279`.

SET NAMES utf8mb4;
-- An error makes this session read-only. Reconnect before you run the script again.
SET @inbox_script = 1;

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
SET SESSION lock_wait_timeout = 5, sql_mode = CONCAT(@@sql_mode, ',STRICT_ALL_TABLES');

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
CREATE OR REPLACE SQL SECURITY DEFINER VIEW `inbox` AS SELECT `id`, `message_id`, `consumer`, `received_at`, `processed_at` FROM `orders_markers`;

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
SET SESSION lock_wait_timeout = DEFAULT, sql_mode = DEFAULT;

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
