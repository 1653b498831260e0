-- Migrate first, then deploy the code. Run `inboxgen new ... --settled` to retire the old name once every instance runs the new code.
--
-- On PostgreSQL, the previous release keeps working through the view inbox. On SQL Server, the previous release keeps working through the synonym inbox. On SQLite, stop the previous release first: it cannot find the table and acknowledges no messages. On MySQL and MariaDB, the previous release keeps working through the view inbox. Messages that arrive between the rename and the creation of the view fail and are redelivered.
--
-- Locks: Writes continue during the change, except while a statement waits for its metadata lock, for at most 5 seconds. If it times out, run the revision again.
--
-- Before deploying the code, grant its database user privileges on the new table: GRANT SELECT, INSERT ON `orders_markers` TO ...
--
-- This script does not update Alembic's version. Afterwards, run `alembic stamp b9d118fb860f`.

SET NAMES utf8mb4;
-- An error makes this session read-only. Reconnect before you run the script again.
SET @inbox_script = (SELECT 1 FROM (SELECT 1) AS own);

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
SET SESSION lock_wait_timeout = 5, sql_mode = CONCAT(@@sql_mode, ',STRICT_ALL_TABLES');

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
SET @inbox_step = IF(NOT EXISTS (SELECT 1 FROM information_schema.tables WHERE table_schema = DATABASE() AND table_name = 'inbox' AND table_type = 'BASE TABLE'), 'DO 0', 'RENAME TABLE `inbox` TO `orders_markers`');

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
PREPARE inbox_step FROM @inbox_step;

EXECUTE inbox_step;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
DEALLOCATE PREPARE inbox_step;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
SET @inbox_step = IF(EXISTS (SELECT 1 FROM information_schema.statistics WHERE table_schema = DATABASE() AND table_name = 'orders_markers' AND index_name = 'uq_orders_markers_message_id_consumer' HAVING MAX(non_unique) = 0 AND COUNT(*) = 2 AND GROUP_CONCAT(IF(sub_part IS NULL, column_name, NULL) ORDER BY seq_in_index) = 'message_id,consumer'), 'DO 0', 'ALTER TABLE `orders_markers` RENAME INDEX `uq_inbox_message_id_consumer` TO `uq_orders_markers_message_id_consumer`, ALGORITHM=INPLACE, LOCK=NONE');

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
PREPARE inbox_step FROM @inbox_step;

EXECUTE inbox_step;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
DEALLOCATE PREPARE inbox_step;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
CREATE OR REPLACE SQL SECURITY DEFINER VIEW `inbox` AS SELECT `id`, `message_id`, `consumer`, `received_at`, `processed_at` FROM `orders_markers`;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
SET SESSION lock_wait_timeout = DEFAULT, sql_mode = DEFAULT;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
