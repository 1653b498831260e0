-- Migrate first, then deploy the code. The new unique key is created before the old one is dropped, so uniqueness is always enforced.
--
-- Instances running the previous release are unaffected: they look up the marker whichever key rejects a claim.
--
-- Locks: Writes continue during the change, except while a statement waits for its metadata lock, for at most 5 seconds. If it times out, run the revision again.
--
-- This script does not update Alembic's version. Afterwards, run `alembic stamp 5ac68f8dc73d`.

SET NAMES utf8mb4;
-- An error makes this session read-only. Reconnect before you run the script again.
SET @inbox_script = 1;

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
SET SESSION lock_wait_timeout = 5, sql_mode = CONCAT(@@sql_mode, ',STRICT_ALL_TABLES');

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
SET @inbox_step = IF(EXISTS (SELECT 1 FROM information_schema.statistics WHERE table_schema = DATABASE() AND table_name = 'inbox' AND index_name = 'uq_inbox_message_id_consumer' HAVING MAX(non_unique) = 0 AND COUNT(*) = 2 AND GROUP_CONCAT(IF(sub_part IS NULL, column_name, NULL) ORDER BY seq_in_index) = 'message_id,consumer'), 'DO 0', 'ALTER TABLE `inbox` RENAME INDEX `ix_inbox_message_id_consumer` TO `uq_inbox_message_id_consumer`, ALGORITHM=INPLACE, LOCK=NONE');

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
PREPARE inbox_step FROM @inbox_step;

EXECUTE inbox_step;

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
DEALLOCATE PREPARE inbox_step;

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
SET SESSION lock_wait_timeout = DEFAULT, sql_mode = DEFAULT;

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
