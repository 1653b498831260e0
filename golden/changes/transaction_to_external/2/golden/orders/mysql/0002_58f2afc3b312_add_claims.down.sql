-- Downgrade script for this revision.
--
-- Locks: Writes continue during the change, except while a statement waits for its metadata lock, for at most 5 seconds. If it times out, run the revision again. If the server cannot add or drop a column instantly (compressed rows, a full-text index, or too many row versions), it rebuilds the table and blocks writers until it finishes. To fail instead, replace LOCK=SHARED with ALGORITHM=INSTANT.
--
-- This script does not update Alembic's version. Afterwards, run `alembic stamp 3076edbbaeaa`.

SET NAMES utf8mb4;
-- An error makes this session read-only. Reconnect before you run the script again.
SET @inbox_script = 1;

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
-- Abort if this query returns a row. inbox has incomplete claims. Without the column state, they would count as processed messages. Complete, release or delete them first. States and row counts:
SET @inbox_check = (SELECT 1 FROM (SELECT 1 UNION ALL SELECT 2) AS twice WHERE EXISTS (
SELECT `state`, COUNT(*)
FROM (SELECT (SELECT `state` FROM `inbox` AS own WHERE own.`id` = other.`id`) AS `state`
FROM (SELECT `id`, 'done' AS `state` FROM `inbox`) AS other) AS found
WHERE `state` <> 'done'
GROUP BY `state`
));

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
SET SESSION lock_wait_timeout = 5, sql_mode = CONCAT(@@sql_mode, ',STRICT_ALL_TABLES');

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
SET @inbox_step = IF(NOT EXISTS (SELECT 1 FROM information_schema.statistics WHERE table_schema = DATABASE() AND table_name = 'inbox' AND index_name = 'ix_orders_unfinished'), 'DO 0', 'ALTER TABLE `inbox` DROP INDEX `ix_orders_unfinished`, ALGORITHM=INPLACE, LOCK=NONE');

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
PREPARE inbox_step FROM @inbox_step;

EXECUTE inbox_step;

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
DEALLOCATE PREPARE inbox_step;

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
SET @inbox_step = IF(NOT EXISTS (SELECT 1 FROM information_schema.columns WHERE table_schema = DATABASE() AND table_name = 'inbox' AND column_name = 'state'), 'DO 0', 'ALTER TABLE `inbox` DROP COLUMN `state`, DROP COLUMN `token`, DROP COLUMN `leased_until`, DROP COLUMN `attempt`, DROP COLUMN `reason`, DROP COLUMN `claim_idempotency_key`, LOCK=SHARED');

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
PREPARE inbox_step FROM @inbox_step;

EXECUTE inbox_step;

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
DEALLOCATE PREPARE inbox_step;

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
SET SESSION lock_wait_timeout = DEFAULT, sql_mode = DEFAULT;

SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);
