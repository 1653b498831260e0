-- Migrate first, then deploy the code. This revision creates the inbox.
--
-- Stop the consumers before a downgrade.
--
-- Each row is a marker: it records that a consumer has processed a message. Keep it for as long as the message
-- can be redelivered (30d, as the spec says), or the message may be processed twice.
-- id: a surrogate key that keeps inserts sequential. The unique key rejects duplicates.
-- processed_at: equal to received_at, or for an external effect NULL until it completes.
--
-- The consumers' database user needs only these privileges on the inbox:
-- GRANT SELECT, INSERT ON `inbox` TO consumer_user;
-- GRANT SELECT, INSERT, UPDATE, DELETE ON `orders_dead_letters` TO consumer_user;
--
-- Run with `mysql DATABASE < FILE`. Do not use `--force` or `source`, which continue after an error.
-- This script does not update Alembic's version. Afterwards, run `alembic stamp 2a7baf36c230`.

SET NAMES utf8mb4;

CREATE TABLE `inbox` (
    `id` BIGINT NOT NULL AUTO_INCREMENT,
    `message_id` VARCHAR(100) CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_bin NOT NULL,
    `consumer` VARCHAR(200) CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_bin NOT NULL,
    `received_at` DATETIME(6) NOT NULL,
    `processed_at` DATETIME(6),
    CONSTRAINT `pk_inbox` PRIMARY KEY (`id`),
    UNIQUE INDEX `ix_inbox_message_id_consumer` (`message_id`, `consumer`)
) ENGINE=InnoDB COMMENT='Processed messages. Deleting a row lets its message be processed again.';

CREATE TABLE `orders_dead_letters` (
    `id` BIGINT NOT NULL AUTO_INCREMENT,
    `consumer` VARCHAR(200) CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_bin NOT NULL,
    `message_key` TEXT,
    `state` VARCHAR(12) NOT NULL,
    `reason` VARCHAR(12) NOT NULL,
    `attempts` BIGINT NOT NULL,
    `first_at` DATETIME(6) NOT NULL,
    `last_at` DATETIME(6) NOT NULL,
    `error_class` VARCHAR(200) CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_bin,
    `error` VARCHAR(4000) CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_bin,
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
