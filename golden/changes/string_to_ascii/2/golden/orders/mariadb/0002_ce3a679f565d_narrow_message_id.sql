-- Code first: the new code rejects keys that no longer fit. Migrate once every instance runs the new code. This revision aborts if a stored key does not fit the new type.
--
-- An instance still running the previous release gets a database error for such a key, and does not acknowledge the message.
--
-- Locks: The server copies the table and blocks writers until it finishes. Writers are also blocked while it waits for its metadata lock, for at most 5 seconds. If it times out, run the revision again.
--
-- This script does not update Alembic's version. Afterwards, run `alembic stamp ce3a679f565d`.

SET NAMES utf8mb4;
-- An error makes this session read-only. Reconnect before you run the script again.
SET @inbox_script = (SELECT 1 FROM (SELECT 1) AS own);

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
-- Abort if this query returns a row. inbox has markers whose message_id contains non-ASCII characters. Delete them once their messages can no longer be redelivered, or keep the current type. Values:
SET @inbox_check = (SELECT 1 FROM (SELECT 1 UNION ALL SELECT 2) AS twice WHERE EXISTS (
SELECT `message_id`
FROM `inbox`
WHERE OCTET_LENGTH(`message_id`) > CHAR_LENGTH(`message_id`)
));

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
-- Abort if this query returns a row. inbox has markers whose message_id is longer than 64. Delete them once their messages can no longer be redelivered, or keep the current length. Values and lengths:
SET @inbox_check = (SELECT 1 FROM (SELECT 1 UNION ALL SELECT 2) AS twice WHERE EXISTS (
SELECT `message_id`, CHAR_LENGTH(`message_id`)
FROM `inbox`
WHERE CHAR_LENGTH(`message_id`) > 64
));

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
SET SESSION lock_wait_timeout = 5, sql_mode = CONCAT(@@sql_mode, ',STRICT_ALL_TABLES');

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
ALTER TABLE `inbox` MODIFY COLUMN `message_id` VARCHAR(64) CHARACTER SET ascii COLLATE ascii_nopad_bin NOT NULL, ALGORITHM=COPY, LOCK=SHARED;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
SET SESSION lock_wait_timeout = DEFAULT, sql_mode = DEFAULT;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
