-- Migrate first, then deploy the code. This revision adopts an existing table as the inbox: it keeps the rows and adds the deduplication key. It aborts if the table does not match the spec, could reject valid claims, or has duplicate keys.
--
-- Existing writers keep working, but get a unique violation if they insert the same key twice.
--
-- The downgrade keeps both the table and the key.
--
-- Locks: Writes continue during the change, except while a statement waits for its metadata lock, for at most 5 seconds. If it times out, run the revision again.
--
-- This script does not update Alembic's version. Afterwards, run `alembic stamp a7ca4c2194db`.

SET NAMES utf8mb4;
-- An error makes this session read-only. Reconnect before you run the script again.
SET @inbox_script = (SELECT 1 FROM (SELECT 1) AS own);

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
-- Abort if this query returns a row. processed_messages is not a plain table. The inbox needs a durable, transactional table with exactly this name. Found:
SET @inbox_check = (SELECT 1 FROM (SELECT 1 UNION ALL SELECT 2) AS twice WHERE EXISTS (
SELECT table_type, engine FROM information_schema.tables
WHERE table_schema = DATABASE() AND table_name = 'processed_messages'
    AND (table_type <> 'BASE TABLE' OR engine <> 'InnoDB')
));

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
-- Abort if this query returns a row. The columns of processed_messages do not match the spec. Alter the table or change the spec. If a column has another name in the table, map it with `names`. Columns, expected types and actual types:
SET @inbox_check = (SELECT 1 FROM (SELECT 1 UNION ALL SELECT 2) AS twice WHERE EXISTS (
SELECT wanted.name, wanted.type, COALESCE(found.type, 'missing from the table')
FROM (
    SELECT 'message_id' AS name, 'varchar(100) collate utf8mb4_nopad_bin not null' AS type
    UNION ALL SELECT 'handler' AS name, 'varchar(200) collate utf8mb4_nopad_bin not null' AS type
    UNION ALL SELECT 'id' AS name, 'any type' AS type
    UNION ALL SELECT 'created_at' AS name, 'any type' AS type
    UNION ALL SELECT 'done_at' AS name, 'any type' AS type
) AS wanted
LEFT JOIN (
    SELECT column_name AS name, CONCAT(
        data_type, COALESCE(CONCAT('(', character_maximum_length, ')'), ''),
        COALESCE(CONCAT(' collate ', collation_name), ''), IF(is_nullable = 'NO', ' not null', '')
    ) AS type
    FROM information_schema.columns WHERE table_schema = DATABASE() AND table_name = 'processed_messages'
) AS found ON CAST(found.name AS BINARY) = CAST(wanted.name AS BINARY)
WHERE found.name IS NULL OR (wanted.type <> 'any type' AND NOT CAST(found.type AS BINARY) = CAST(wanted.type AS BINARY)
    AND NOT (wanted.name = 'handler' AND (CAST(found.type AS BINARY) IN ('text not null', 'varchar not null')
        OR CAST(found.type AS BINARY) LIKE 'varchar(___%) collate utf8mb4_nopad_bin not null'
        AND CAST(found.type AS BINARY) NOT LIKE 'varchar(1__)%')))
));

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
-- Abort if this query returns a row. processed_messages has required columns that a claim does not set. Give each a default, and make id auto-incrementing. Columns:
SET @inbox_check = (SELECT 1 FROM (SELECT 1 UNION ALL SELECT 2) AS twice WHERE EXISTS (
SELECT column_name FROM information_schema.columns
WHERE table_schema = DATABASE() AND table_name = 'processed_messages' AND column_name NOT IN ('message_id', 'handler', 'created_at', 'done_at')
    AND (is_nullable = 'NO' OR column_name = 'id') AND column_default IS NULL
    AND extra NOT LIKE '%auto_increment%' AND extra NOT LIKE '%GENERATED%'
));

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
-- Abort if this query returns a row. ix_processed_messages_message_id_handler already exists, but is not the deduplication key that `uniqueness: unique-index` requires on processed_messages. Choose another name with `names: {dedup_key: ...}`, or change `uniqueness`. Found:
SET @inbox_check = (SELECT 1 FROM (SELECT 1 UNION ALL SELECT 2) AS twice WHERE EXISTS (
SELECT index_name FROM information_schema.statistics
WHERE table_schema = DATABASE() AND table_name = 'processed_messages' AND index_name = 'ix_processed_messages_message_id_handler'
GROUP BY index_name
HAVING MAX(non_unique) = 1 OR MAX(sub_part) IS NOT NULL OR MAX(column_name IS NULL) = 1
    OR CAST(GROUP_CONCAT(column_name ORDER BY seq_in_index SEPARATOR ', ') AS BINARY) <> CAST('message_id, handler' AS BINARY)
));

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
-- Abort if this query returns a row. processed_messages has timestamp columns whose type does not preserve the UTC values that the inbox writes. Alter these columns. Columns and types:
SET @inbox_check = (SELECT 1 FROM (SELECT 1 UNION ALL SELECT 2) AS twice WHERE EXISTS (
SELECT column_name, column_type FROM information_schema.columns
WHERE table_schema = DATABASE() AND table_name = 'processed_messages' AND column_name IN ('created_at', 'done_at')
    AND data_type <> 'datetime'
));

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
-- Abort if this query returns a row. processed_messages has another unique key that would reject claims with a new (message_id, handler), such as those of a second consumer. Drop it once no writer relies on it. Found:
SET @inbox_check = (SELECT 1 FROM (SELECT 1 UNION ALL SELECT 2) AS twice WHERE EXISTS (
SELECT index_name FROM information_schema.statistics
WHERE table_schema = DATABASE() AND table_name = 'processed_messages' AND non_unique = 0 AND index_name <> 'ix_processed_messages_message_id_handler'
GROUP BY index_name
HAVING COUNT(CASE WHEN column_name NOT IN ('message_id', 'handler') THEN 1 END) = 0
    AND COUNT(CASE WHEN sub_part IS NULL THEN column_name END) < 2
));

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
-- Abort if this query returns a row. processed_messages.created_at allows NULL, but retention needs the age of every row. Fill in the missing values, and add NOT NULL to the column. Column:
SET @inbox_check = (SELECT 1 FROM (SELECT 1 UNION ALL SELECT 2) AS twice WHERE EXISTS (
SELECT found.name
FROM (
    SELECT column_name AS name, CONCAT(
        data_type, COALESCE(CONCAT('(', character_maximum_length, ')'), ''),
        COALESCE(CONCAT(' collate ', collation_name), ''), IF(is_nullable = 'NO', ' not null', '')
    ) AS type
    FROM information_schema.columns WHERE table_schema = DATABASE() AND table_name = 'processed_messages'
) AS found
WHERE CAST(found.name AS BINARY) = 'created_at' AND CAST(found.type AS BINARY) NOT LIKE '% not null'
));

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
-- Abort if this query returns a row. processed_messages has more than one marker with the same message_id, handler. Review each group: if it represents a single message, delete all but the oldest marker. Keys and row counts:
SET @inbox_check = (SELECT 1 FROM (SELECT 1 UNION ALL SELECT 2) AS twice WHERE EXISTS (
SELECT `message_id`, `handler`, COUNT(*)
FROM `processed_messages`
GROUP BY `message_id`, `handler`
HAVING COUNT(*) > 1
));

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
-- Abort if this query returns a row. processed_messages has rows whose done_at is NULL. Their messages would be acknowledged as duplicates and never processed. First stop the code that writes such rows. Then set done_at where the message was processed, and process or move out the other rows. Consumers and row counts:
SET @inbox_check = (SELECT 1 FROM (SELECT 1 UNION ALL SELECT 2) AS twice WHERE EXISTS (
SELECT `handler`, COUNT(*)
FROM `processed_messages`
WHERE `done_at` IS NULL
GROUP BY `handler`
));

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
-- Abort if this query returns a row. processed_messages has rows whose handler matches no consumer of the spec, so their messages would be processed again. Set `stored_as` of each consumer to its stored value, and run `inboxgen new --amend`. Values and row counts:
SET @inbox_check = (SELECT 1 FROM (SELECT 1 UNION ALL SELECT 2) AS twice WHERE EXISTS (
SELECT `handler`, COUNT(*)
FROM `processed_messages`
WHERE `handler` NOT IN ('credit', 'email')
GROUP BY `handler`
));

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
SET SESSION lock_wait_timeout = 5, sql_mode = CONCAT(@@sql_mode, ',STRICT_ALL_TABLES');

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
SET @inbox_step = IF(EXISTS (SELECT 1 FROM information_schema.statistics WHERE table_schema = DATABASE() AND table_name = 'processed_messages' AND index_name = 'ix_processed_messages_message_id_handler' HAVING MAX(non_unique) = 0 AND COUNT(*) = 2 AND GROUP_CONCAT(IF(sub_part IS NULL, column_name, NULL) ORDER BY seq_in_index) = 'message_id,handler'), 'DO 0', 'ALTER TABLE `processed_messages` ADD UNIQUE INDEX `ix_processed_messages_message_id_handler` (`message_id`, `handler`), ALGORITHM=INPLACE, LOCK=NONE');

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
PREPARE inbox_step FROM @inbox_step;

EXECUTE inbox_step;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
DEALLOCATE PREPARE inbox_step;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
SET SESSION lock_wait_timeout = DEFAULT, sql_mode = DEFAULT;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
