-- Two releases are needed. Migrate first, then deploy the code. Run `inboxgen new ... --settled` to generate the second release once every instance runs the new code.
--
-- The old and the new code need different column names, so the table is named inbox_next until the second release. On PostgreSQL and SQL Server, the previous release keeps working through the view inbox, which has the old column names. On SQLite, stop the previous release first: it cannot find the table and acknowledges no messages. On MySQL and MariaDB, the previous release keeps working through the view inbox, which has the old column names. Messages that arrive between the rename and the creation of the view fail and are redelivered.
--
-- Locks: Writes continue during the change, except while a statement waits for its metadata lock, for at most 5 seconds. If it times out, run the revision again.
--
-- Before deploying the code, grant its database user privileges on the new table: GRANT SELECT, INSERT ON `inbox_next` TO ...
--
-- This script does not update Alembic's version. Afterwards, run `alembic stamp 41f711c4cd03`.

SET NAMES utf8mb4;
-- An error makes this session read-only. Reconnect before you run the script again.
SET @inbox_script = (SELECT 1 FROM (SELECT 1) AS own);

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
SET SESSION lock_wait_timeout = 5, sql_mode = CONCAT(@@sql_mode, ',STRICT_ALL_TABLES');

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
SET @inbox_step = IF(NOT EXISTS (SELECT 1 FROM information_schema.tables WHERE table_schema = DATABASE() AND table_name = 'inbox' AND table_type = 'BASE TABLE'), 'DO 0', 'RENAME TABLE `inbox` TO `inbox_next`');

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
PREPARE inbox_step FROM @inbox_step;

EXECUTE inbox_step;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
DEALLOCATE PREPARE inbox_step;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
SET @inbox_step = IF(NOT EXISTS (SELECT 1 FROM information_schema.columns WHERE table_schema = DATABASE() AND table_name = 'inbox_next' AND column_name = 'message_id'), 'DO 0', 'ALTER TABLE `inbox_next` RENAME COLUMN `message_id` TO `event_id`, ALGORITHM=INPLACE, LOCK=NONE');

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
PREPARE inbox_step FROM @inbox_step;

EXECUTE inbox_step;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
DEALLOCATE PREPARE inbox_step;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
SET @inbox_step = IF(EXISTS (SELECT 1 FROM information_schema.statistics WHERE table_schema = DATABASE() AND table_name = 'inbox_next' AND index_name = 'ix_inbox_event_id_consumer' HAVING MAX(non_unique) = 0 AND COUNT(*) = 2 AND GROUP_CONCAT(IF(sub_part IS NULL, column_name, NULL) ORDER BY seq_in_index) = 'event_id,consumer'), 'DO 0', 'ALTER TABLE `inbox_next` RENAME INDEX `ix_inbox_message_id_consumer` TO `ix_inbox_event_id_consumer`, ALGORITHM=INPLACE, LOCK=NONE');

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
PREPARE inbox_step FROM @inbox_step;

EXECUTE inbox_step;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
DEALLOCATE PREPARE inbox_step;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
CREATE OR REPLACE SQL SECURITY DEFINER VIEW `inbox` AS SELECT `id`, `event_id` AS `message_id`, `consumer`, `received_at`, `processed_at` FROM `inbox_next`;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
SET SESSION lock_wait_timeout = DEFAULT, sql_mode = DEFAULT;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
