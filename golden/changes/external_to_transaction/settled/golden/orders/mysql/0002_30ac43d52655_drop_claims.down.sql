-- Downgrade script for this revision.
--
-- Locks: Writes continue during the change, except while a statement waits for its metadata lock, for at most 5 seconds. If it times out, run the revision again. If the server cannot add or drop a column instantly (compressed rows, a full-text index, or too many row versions), it rebuilds the table and blocks writers until it finishes. To fail instead, replace LOCK=SHARED with ALGORITHM=INSTANT.
--
-- Before deploying the code, grant its database user the new privileges: GRANT SELECT, INSERT, UPDATE ON `inbox` TO ...
--
-- This script does not update Alembic's version. Afterwards, run `alembic stamp 9434e2290e72`.

SET NAMES utf8mb4;
-- An error makes this session read-only. Reconnect before you run the script again.
SET @inbox_script = 1;

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
SET SESSION lock_wait_timeout = 5, sql_mode = CONCAT(@@sql_mode, ',STRICT_ALL_TABLES');

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
SET @inbox_step = IF(EXISTS (SELECT 1 FROM information_schema.columns WHERE table_schema = DATABASE() AND table_name = 'inbox' AND column_name = 'state'), 'DO 0', 'ALTER TABLE `inbox` ADD COLUMN `state` VARCHAR(12) DEFAULT ''done'' NOT NULL, ADD COLUMN `token` VARCHAR(32) NULL, ADD COLUMN `leased_until` DATETIME(6) NULL, ADD COLUMN `attempt` BIGINT NULL, ADD COLUMN `reason` VARCHAR(400) CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_bin NULL, ADD COLUMN `claim_idempotency_key` VARCHAR(32) NULL, LOCK=SHARED');

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
PREPARE inbox_step FROM @inbox_step;

EXECUTE inbox_step;

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
DEALLOCATE PREPARE inbox_step;

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
SET @inbox_step = IF(EXISTS (SELECT 1 FROM information_schema.statistics WHERE table_schema = DATABASE() AND table_name = 'inbox' AND index_name = 'ix_orders_unfinished'), 'DO 0', 'ALTER TABLE `inbox` ADD INDEX `ix_orders_unfinished` (`state`, `id`), ALGORITHM=INPLACE, LOCK=NONE');

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
PREPARE inbox_step FROM @inbox_step;

EXECUTE inbox_step;

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
DEALLOCATE PREPARE inbox_step;

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
SET SESSION lock_wait_timeout = DEFAULT, sql_mode = DEFAULT;

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
