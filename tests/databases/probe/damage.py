"""Statements that damage a marker table, and the databases that they apply to."""

KEY = "ix_inbox_message_id_consumer"
FAMILY = ("mariadb", "mysql")
EVERY = ("postgresql", *FAMILY, "sqlite")
DROP_FAMILY = f"DROP INDEX {KEY} ON inbox"
SWALLOW = "CREATE OR REPLACE FUNCTION swallow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END'"
NO_CASE = "CREATE COLLATION no_case (provider = icu, locale = 'und-u-ks-level2', deterministic = false)"


def insert(columns: str, values: str) -> str:
    return f"INSERT INTO inbox (message_id, consumer, received_at{columns}) VALUES ({values})"
