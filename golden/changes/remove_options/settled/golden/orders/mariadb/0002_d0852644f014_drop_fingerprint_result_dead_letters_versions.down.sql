-- Downgrade script for this revision.
--
-- Locks: Writes continue during the change, except while a statement waits for its metadata lock, for at most 5 seconds. If it times out, run the revision again. If the server cannot add or drop a column instantly (compressed rows, a full-text index, or too many row versions), it rebuilds the table and blocks writers until it finishes. To fail instead, replace LOCK=SHARED with ALGORITHM=INSTANT.
--
-- Before deploying the code, grant its database user the new privileges: GRANT SELECT, INSERT, UPDATE ON `inbox` TO ...; GRANT SELECT, INSERT, UPDATE, DELETE ON `orders_dead_letters` TO ...; GRANT SELECT, INSERT, UPDATE ON `orders_versions` TO ...
--
-- This script does not update Alembic's version. Afterwards, run `alembic stamp 4c13ff15844b`.

SET NAMES utf8mb4;
-- An error makes this session read-only. Reconnect before you run the script again.
SET @inbox_script = (SELECT 1 FROM (SELECT 1) AS own);

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
SET SESSION lock_wait_timeout = 5, sql_mode = CONCAT(@@sql_mode, ',STRICT_ALL_TABLES');

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
SET @inbox_step = IF(EXISTS (SELECT 1 FROM information_schema.columns WHERE table_schema = DATABASE() AND table_name = 'inbox' AND column_name = 'fingerprint'), 'DO 0', 'ALTER TABLE `inbox` ADD COLUMN `fingerprint` VARCHAR(80) NULL, ADD COLUMN `result` TEXT NULL, LOCK=SHARED');

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
PREPARE inbox_step FROM @inbox_step;

EXECUTE inbox_step;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
DEALLOCATE PREPARE inbox_step;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
CREATE TABLE IF NOT EXISTS `orders_dead_letters` (
    `id` BIGINT NOT NULL AUTO_INCREMENT,
    `consumer` VARCHAR(200) CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin NOT NULL,
    `message_key` TEXT,
    `state` VARCHAR(12) NOT NULL,
    `reason` VARCHAR(12) NOT NULL,
    `attempts` BIGINT NOT NULL,
    `first_at` DATETIME(6) NOT NULL,
    `last_at` DATETIME(6) NOT NULL,
    `error_class` VARCHAR(200) CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin,
    `error` VARCHAR(4000) CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin,
    `identity` BINARY(32) NOT NULL,
    `headers` LONGTEXT NOT NULL,
    `body` LONGBLOB NOT NULL,
    `key_columns` LONGTEXT,
    `fingerprint` VARCHAR(80),
    `raw_headers` LONGTEXT,
    `body_size` BIGINT,
    `retries` BIGINT,
    CONSTRAINT `pk_orders_dead_letters` PRIMARY KEY (`id`),
    CONSTRAINT `uq_orders_dead_letters_identity` UNIQUE (`identity`)
) ENGINE=InnoDB;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
CREATE TABLE IF NOT EXISTS `orders_versions` (
    `consumer` VARCHAR(200) CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin NOT NULL,
    `entity` VARCHAR(200) CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin NOT NULL,
    `version` BIGINT NOT NULL,
    `applied_at` DATETIME(6) NOT NULL,
    CONSTRAINT `pk_orders_versions` PRIMARY KEY (`consumer`, `entity`)
) ENGINE=InnoDB;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
SET SESSION lock_wait_timeout = DEFAULT, sql_mode = DEFAULT;

SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);
