-- Migrate once every instance runs the new code. This revision drops the columns or tables that the spec no longer needs, including their data.
--
-- An instance still running the previous release fails on every message and acknowledges none.
--
-- Locks: Writes continue during the change, except while a statement waits for its metadata lock, for at most 5 seconds. If it times out, run the revision again. If the server cannot add or drop a column instantly (compressed rows, a full-text index, or too many row versions), it rebuilds the table and blocks writers until it finishes. To fail instead, replace LOCK=SHARED with ALGORITHM=INSTANT.
--
-- This script does not update Alembic's version. Afterwards, run `alembic stamp d0852644f014`.

SET NAMES utf8mb4;
-- An error makes this session read-only. Reconnect before you run the script again.
SET @inbox_script = (SELECT 1 FROM (SELECT 1) AS own);

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
SET SESSION lock_wait_timeout = 5, sql_mode = CONCAT(@@sql_mode, ',STRICT_ALL_TABLES');

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
SET @inbox_held = FALSE;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
SET @inbox_step = IF(NOT EXISTS (SELECT 1 FROM information_schema.tables WHERE table_schema = DATABASE() AND table_name = 'orders_dead_letters' AND table_type = 'BASE TABLE'), 'DO 0', 'SET @inbox_held = EXISTS (SELECT `consumer`, COUNT(*)
FROM `orders_dead_letters`
WHERE `state` = ''dead''
GROUP BY `consumer`)');

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
PREPARE inbox_step FROM @inbox_step;

EXECUTE inbox_step;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
DEALLOCATE PREPARE inbox_step;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
SET @inbox_step = IF(NOT @inbox_held, 'DO 0', 'CALL `replay or drop the dead letters first`()');

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
PREPARE inbox_step FROM @inbox_step;

EXECUTE inbox_step;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
DEALLOCATE PREPARE inbox_step;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
DROP TABLE IF EXISTS `orders_dead_letters`;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
DROP TABLE IF EXISTS `orders_versions`;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
SET @inbox_step = IF(NOT EXISTS (SELECT 1 FROM information_schema.columns WHERE table_schema = DATABASE() AND table_name = 'inbox' AND column_name = 'fingerprint'), 'DO 0', 'ALTER TABLE `inbox` DROP COLUMN `fingerprint`, DROP COLUMN `result`, LOCK=SHARED');

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
PREPARE inbox_step FROM @inbox_step;

EXECUTE inbox_step;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
DEALLOCATE PREPARE inbox_step;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
SET SESSION lock_wait_timeout = DEFAULT, sql_mode = DEFAULT;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
