-- Migrate first, then deploy the code, which stores keys that did not fit before.
--
-- Instances running the previous release keep working. They still reject such keys, so only the new code can process those messages.
--
-- The downgrade aborts if a stored key does not fit the old type.
--
-- Locks: The server copies the table and blocks writers until it finishes. Writers are also blocked while it waits for its metadata lock, for at most 5 seconds. If it times out, run the revision again.
--
-- This script does not update Alembic's version. Afterwards, run `alembic stamp 956ea08cb961`.

SET NAMES utf8mb4;
-- An error makes this session read-only. Reconnect before you run the script again.
SET @inbox_script = (SELECT 1 FROM (SELECT 1) AS own);

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
SET SESSION lock_wait_timeout = 5, sql_mode = CONCAT(@@sql_mode, ',STRICT_ALL_TABLES');

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
ALTER TABLE `inbox` MODIFY COLUMN `message_id` VARCHAR(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin NOT NULL, ALGORITHM=COPY, LOCK=SHARED;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
SET SESSION lock_wait_timeout = DEFAULT, sql_mode = DEFAULT;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
