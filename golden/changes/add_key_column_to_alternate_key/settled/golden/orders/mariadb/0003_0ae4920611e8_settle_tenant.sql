-- Migrate once every instance runs the new code. This revision drops the old deduplication key. If markers with the backfill value are still within the retention period, it aborts and reports when they expire.
--
-- To skip that check: `alembic -x settle_inbox=<table> upgrade ...`.
--
-- An instance still running the previous release fails on every message and acknowledges none.
--
-- The downgrade aborts if the markers are not unique under the old key.
--
-- Locks: Writes continue during the change, except while a statement waits for its metadata lock, for at most 5 seconds. If it times out, run the revision again.
--
-- This script does not update Alembic's version. Afterwards, run `alembic stamp 0ae4920611e8`.

SET NAMES utf8mb4;
-- An error makes this session read-only. Reconnect before you run the script again.
SET @inbox_script = (SELECT 1 FROM (SELECT 1) AS own);

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
-- Abort if this query returns a row. inbox has markers with the backfilled tenant. Without the old key, their messages would be processed twice if redelivered. Wait until they expire. Count, newest timestamp and expiry time:
SET @inbox_check = (SELECT 1 FROM (SELECT 1 UNION ALL SELECT 2) AS twice WHERE EXISTS (
SELECT * FROM (
SELECT COUNT(*) AS total, MAX(COALESCE(`processed_at`, `received_at`)) AS newest, MAX(COALESCE(`processed_at`, `received_at`)) + INTERVAL 435000 SECOND AS expiry
FROM `inbox`
WHERE `tenant` = -1 AND COALESCE(`processed_at`, `received_at`) > UTC_TIMESTAMP(6) - INTERVAL 435000 SECOND
) AS counted WHERE total > 0
));

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
SET SESSION lock_wait_timeout = 5, sql_mode = CONCAT(@@sql_mode, ',STRICT_ALL_TABLES');

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
ALTER TABLE `inbox` ALTER COLUMN `tenant` DROP DEFAULT, ALGORITHM=INSTANT;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
SET @inbox_step = IF(NOT EXISTS (SELECT 1 FROM information_schema.statistics WHERE table_schema = DATABASE() AND table_name = 'inbox' AND index_name = 'uq_inbox_message_id_consumer' HAVING MAX(non_unique) = 0 AND COUNT(*) = 2 AND GROUP_CONCAT(IF(sub_part IS NULL, column_name, NULL) ORDER BY seq_in_index) = 'message_id,consumer') OR NOT EXISTS (SELECT 1 FROM information_schema.statistics WHERE table_schema = DATABASE() AND table_name = 'inbox' AND index_name = 'uq_inbox_tenant_message_id_consumer' HAVING MAX(non_unique) = 0 AND COUNT(*) = 3 AND GROUP_CONCAT(IF(sub_part IS NULL, column_name, NULL) ORDER BY seq_in_index) = 'tenant,message_id,consumer'), 'DO 0', 'ALTER TABLE `inbox` DROP INDEX `uq_inbox_message_id_consumer`, ALGORITHM=INPLACE, LOCK=NONE');

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
PREPARE inbox_step FROM @inbox_step;

EXECUTE inbox_step;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
DEALLOCATE PREPARE inbox_step;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
SET SESSION lock_wait_timeout = DEFAULT, sql_mode = DEFAULT;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
