"""Changes to the marker table that make it reject or discard a claim."""

from tests.runtime.guards.delivery import PROCESSED, Counter, DeliveryResult, rolled_back

REFUSED = rolled_back("RefusedWithoutMarker")
# For each fault: the database, the statements that cause it, and those that repair it.
TABLE_FAULTS: dict[str, tuple[str, list[str], list[str]]] = {
    "sequence behind its table": (
        "postgresql",
        ["SELECT setval(pg_get_serial_sequence('inbox', 'id'), 1, false)"],
        ["SELECT setval(pg_get_serial_sequence('inbox', 'id'), 1000)"],
    ),
    "trigger that returns NULL": (
        "postgresql",
        [
            "CREATE FUNCTION drop_it() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END'",
            "CREATE TRIGGER t BEFORE INSERT ON inbox FOR EACH ROW EXECUTE FUNCTION drop_it()",
        ],
        ["DROP TRIGGER t ON inbox"],
    ),
    "rule": (
        "postgresql",
        ["CREATE RULE r AS ON INSERT TO inbox DO INSTEAD NOTHING"],
        ["DROP RULE r ON inbox"],
    ),
    # The row count is zero, but the claim's own transaction sees the uncommitted marker.
    "trigger that writes it itself": (
        "postgresql",
        [
            "CREATE FUNCTION write_it() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN"
            " IF pg_trigger_depth() > 1 THEN RETURN NEW; END IF; INSERT INTO inbox SELECT NEW.*; RETURN NULL; END $$",
            "CREATE TRIGGER t BEFORE INSERT ON inbox FOR EACH ROW EXECUTE FUNCTION write_it()",
        ],
        ["DROP TRIGGER t ON inbox"],
    ),
    "trigger that writes to a child table": (
        "postgresql",
        [
            "CREATE TABLE aside () INHERITS (inbox)",
            "CREATE FUNCTION put_it_aside() RETURNS trigger LANGUAGE plpgsql AS"
            " 'BEGIN INSERT INTO aside SELECT NEW.*; RETURN NULL; END'",
            "CREATE TRIGGER t BEFORE INSERT ON inbox FOR EACH ROW EXECUTE FUNCTION put_it_aside()",
        ],
        ["DROP TRIGGER t ON inbox"],
    ),
    # The claim's transaction gets no id, because the foreign table is written in a separate transaction.
    "trigger that writes to a foreign child table": (
        "postgresql",
        [
            "CREATE EXTENSION postgres_fdw",
            "DO $$ BEGIN EXECUTE 'CREATE SERVER itself FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host ''127.0.0.1'','"
            " || ' port ' || quote_literal(current_setting('port'))"
            " || ', dbname ' || quote_literal(current_database()) || ')'; END $$",
            "CREATE USER MAPPING FOR CURRENT_USER SERVER itself OPTIONS (user 'postgres', password_required 'false')",
            "CREATE TABLE aside (LIKE inbox)",
            "CREATE FOREIGN TABLE far () INHERITS (inbox) SERVER itself OPTIONS (table_name 'aside')",
            "CREATE FUNCTION put_it_far() RETURNS trigger LANGUAGE plpgsql AS"
            " 'BEGIN INSERT INTO far SELECT NEW.*; RETURN NULL; END'",
            "CREATE TRIGGER t BEFORE INSERT ON inbox FOR EACH ROW EXECUTE FUNCTION put_it_far()",
        ],
        ["DROP TRIGGER t ON inbox"],
    ),
    "trigger that writes it itself, on sqlite": (
        "sqlite",
        [
            "CREATE TRIGGER t BEFORE INSERT ON inbox BEGIN INSERT INTO inbox (message_id, consumer, received_at)"
            " VALUES (NEW.message_id, NEW.consumer, NEW.received_at); SELECT RAISE(IGNORE); END"
        ],
        ["DROP TRIGGER t"],
    ),
    "trigger that ignores": (
        "sqlite",
        ["CREATE TRIGGER t BEFORE INSERT ON inbox BEGIN SELECT RAISE(IGNORE); END"],
        ["DROP TRIGGER t"],
    ),
    "trigger that says it is our key": (
        "mariadb",
        [
            "CREATE TRIGGER t BEFORE INSERT ON inbox FOR EACH ROW SIGNAL SQLSTATE '23000' SET MYSQL_ERRNO = 1062,"
            " MESSAGE_TEXT = 'Duplicate entry ''x'' for key ''ix_inbox_message_id_consumer'''"
        ],
        ["DROP TRIGGER t"],
    ),
    "foreign unique index on postgresql": (
        "postgresql",
        ["CREATE UNIQUE INDEX theirs ON inbox (consumer)"],
        ["DROP INDEX theirs"],
    ),
    "foreign unique index on mariadb": (
        "mariadb",
        ["CREATE UNIQUE INDEX theirs ON inbox (consumer)"],
        ["DROP INDEX theirs ON inbox"],
    ),
    "foreign unique index on sqlite": (
        "sqlite",
        ["CREATE UNIQUE INDEX theirs ON inbox (consumer)"],
        ["DROP INDEX theirs"],
    ),
}
TABLE_FAULTS |= {
    f"{name}, on mysql": ("mysql", *statements) for name, (on, *statements) in TABLE_FAULTS.items() if on == "mariadb"
}


def alter_schema(counter: Counter, statements: list[str]) -> None:
    with counter.engine.begin() as connection:
        for statement in statements:
            connection.exec_driver_sql(statement)


def rejected_claim(counter: Counter, table_fault: str) -> DeliveryResult:
    """Deliver to a table that holds another message's marker and rejects new ones."""
    assert Counter(counter.package, counter.engine).deliver() == PROCESSED
    alter_schema(counter, TABLE_FAULTS[table_fault][1])
    return counter.deliver()
