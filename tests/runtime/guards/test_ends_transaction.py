"""A handler that ends the transaction is rejected, and nothing of its delivery is committed."""

from __future__ import annotations

from collections.abc import Callable

import pytest
from sqlalchemy import func, select
from sqlalchemy.orm import Session

from tests.runtime.guards.delivery import PROCESSED, Counter, apply, rolled_back
from tests.runtime.guards.handlers import COMMITS, ROLLBACKS, after_applying, sending, sending_raw

EVERYWHERE = [
    "COMMIT",
    "commit work",
    "  Commit  ",
    "/* all is well */ COMMIT",
    "-- all is well\nCOMMIT",
    "ROLLBACK",
    "rollback work",
]
STANDARD = ["END", "END TRANSACTION", "ROLLBACK TRANSACTION"]
SQLITE = ["\ufeffCOMMIT"]
POSTGRESQL = [
    "ABORT",
    "COMMIT AND CHAIN",
    "ROLLBACK AND CHAIN",
    "PREPARE TRANSACTION 'credit'",
    "SELECT 1; COMMIT",
    "SELECT ';'; SELECT $$;$$; COMMIT; SELECT 1",
    "/* a /* b */ c */ COMMIT",
    "SELECT 1 -- all is well\r; COMMIT",
    "SELECT 1 AS a$x$; COMMIT; SELECT 2 AS b$x$",
]
# These persist on the pooled connection, and would redirect the next marker.
REDIRECTING_STATEMENTS = {
    "postgresql": [
        "SET search_path TO other",
        "SET SESSION search_path = other",
        "SET SCHEMA 'other'",
        "SET ROLE pg_monitor",
        "SET SESSION AUTHORIZATION DEFAULT",
        "RESET search_path",
        "RESET ALL",
        "SELECT set_config('search_path', 'other', false)",
        "SELECT 1, set_config('search_path', 'other', false)",
        "SELECT * FROM set_config('role', 'pg_monitor', false)",
        "SELECT pg_catalog.set_config('search_path', '', FALSE)",
    ],
    "mariadb": ["USE mysql", "/* there */ use mysql"],
    "mysql": ["USE mysql"],
}
MYSQL = [
    "# all is well\nCOMMIT",
    "COMMIT AND CHAIN",
    "/*!50000 COMMIT */",
    "BEGIN",
    "START TRANSACTION",
    "CREATE TABLE other (id INTEGER)",
    "DROP TABLE IF EXISTS other",
    "ALTER TABLE scratch COMMENT 'x'",
    "RENAME TABLE scratch TO scratch2, scratch2 TO scratch",
    "TRUNCATE TABLE scratch",
    "truncate scratch",
    "CREATE TEMPORARY TABLE mine (id INTEGER); TRUNCATE mine",
    "ANALYZE TABLE scratch",
    "ANALYZE LOCAL TABLE scratch",
    "SET DEFAULT ROLE NONE",
    "OPTIMIZE TABLE scratch",
    "LOCK TABLES scratch WRITE",
    "LOCK TABLE scratch WRITE",
    "UNLOCK TABLES",
    "FLUSH TABLES",
    "SET autocommit = 1",
    "set session autocommit=1",
    "SET LOCAL autocommit = 1",
    "SET @@autocommit = 1",
    "SET @@session.autocommit = 1",
    "SET @@local.autocommit = 1",
    "SET sql_mode = '', autocommit = 1",
    "SET @x = 1, @@autocommit = 1",
    "SET `autocommit` = 1",
    "/*! */ COMMIT",
    "/*!99999 x */ COMMIT",
    "SET @v = 1--1; COMMIT",
]
MARIADB = [
    *MYSQL,
    "/*M!100000 COMMIT */",
    "create or replace table other (id INTEGER)",
    "EXECUTE IMMEDIATE 'COMMIT'",
    "SET STATEMENT max_statement_time = 5 FOR COMMIT",
    "BEGIN NOT ATOMIC COMMIT; END",
    "IF 1 THEN COMMIT; END IF",
    "CASE WHEN 1 THEN COMMIT; END CASE",
    "FOR i IN 1..1 DO COMMIT; END FOR",
]


@pytest.mark.parametrize("way", COMMITS)
def test_commit_is_rejected(counter: Counter, way: str) -> None:
    assert counter.deliver(COMMITS[way]) == rolled_back()
    counter.assert_intact()


@pytest.mark.parametrize("way", ROLLBACKS)
def test_rollback_is_rejected(counter: Counter, way: str) -> None:
    result = counter.deliver(ROLLBACKS[way])
    assert (result.status, result.credits, result.markers) == ("AtomicityError", 0, 0)
    counter.assert_intact()


@pytest.mark.parametrize("sql", EVERYWHERE)
def test_statement_that_ends_the_transaction_is_rejected(counter: Counter, sql: str) -> None:
    assert counter.deliver(sending(sql)) == rolled_back()
    counter.assert_intact()


@pytest.mark.parametrize(
    ("on", "sql"),
    [
        *(("sqlite", sql) for sql in [*STANDARD, *SQLITE]),
        *(("postgresql", sql) for sql in [*STANDARD, *POSTGRESQL]),
        *(("mariadb", sql) for sql in MARIADB),
        *(("mysql", sql) for sql in MYSQL),
        *((on, sql) for on, turns in REDIRECTING_STATEMENTS.items() for sql in turns),
    ],
)
def test_dialect_specific_transaction_end_is_rejected(counter_on: Callable[[str], Counter], on: str, sql: str) -> None:
    counter = counter_on(on)
    with counter.engine.begin() as connection:
        connection.exec_driver_sql("CREATE TABLE IF NOT EXISTS scratch (id INTEGER)")
    assert counter.deliver(sending_raw(sql)) == rolled_back()
    counter.assert_intact()


ALLOWED = {
    "everywhere": [
        "SELECT 'COMMIT'",
        "SELECT 'a; COMMIT'",
        "SELECT 'it''s; ROLLBACK'",
        "SELECT 1 /* ; COMMIT */",
        "SELECT 1 -- ; COMMIT",
        "SELECT 1 AS committed",
        "UPDATE credits SET message = 'COMMIT' WHERE message = 'nobody'",
    ],
    "postgresql": [
        'SELECT 1 AS "; commit"',
        "SELECT $$; COMMIT$$",
        "SELECT $x$; COMMIT; $$ $x$",
        "CREATE TABLE fine (id INTEGER)",
        "CREATE FUNCTION fine() RETURNS INTEGER LANGUAGE sql BEGIN ATOMIC SELECT 1; END",
        "SET LOCAL search_path TO public",
        "SELECT set_config('search_path', 'public', true)",
        "SELECT set_config('app.tenant', 'a', false)",
    ],
    "sqlite": [
        'SELECT 1 AS "; commit"',
        "CREATE TABLE fine (id INTEGER)",
        "CREATE TEMP TRIGGER fine AFTER INSERT ON credits BEGIN SELECT 1; END",
    ],
    "mariadb": [
        "SELECT 1 AS `; commit`",
        r"SELECT 'it\'s; COMMIT'",
        "CREATE TEMPORARY TABLE fine (id INTEGER)",
        "CREATE OR REPLACE TEMPORARY TABLE fine (id INTEGER)",
        "DROP TEMPORARY TABLE IF EXISTS fine",
        "ANALYZE FORMAT=JSON SELECT 1",
        "SET @autocommit = 1",
        "SET SESSION max_statement_time = 100",
        "SET NAMES utf8mb4",
    ],
    "mysql": [
        "SELECT 1 AS `; commit`",
        r"SELECT 'it\'s; COMMIT'",
        "CREATE TEMPORARY TABLE fine (id INTEGER)",
        "DROP TEMPORARY TABLE IF EXISTS fine",
        "SET @autocommit = 1",
        "SET NAMES utf8mb4",
    ],
}


@pytest.mark.parametrize(
    ("on", "sql"),
    [(on, sql) for on in ALLOWED if on != "everywhere" for sql in [*ALLOWED["everywhere"], *ALLOWED[on]]],
)
def test_harmless_use_of_a_keyword_is_allowed(counter_on: Callable[[str], Counter], on: str, sql: str) -> None:
    assert counter_on(on).deliver(sending_raw(sql)) == PROCESSED


@pytest.mark.parametrize("on", ["mariadb", "mysql"])
def test_commit_in_a_procedure_is_detected_afterwards(isolated_on: Callable[[str], Counter], on: str) -> None:
    """Only the missing savepoint reveals it. The error is raised, but the marker is already committed."""
    counter = isolated_on(on)
    with counter.engine.begin() as connection:
        connection.exec_driver_sql("CREATE PROCEDURE settle() COMMIT")
    result = counter.deliver(after_applying(lambda session: session.connection().exec_driver_sql("CALL settle()")))
    assert result.status == "AtomicityError"
    assert "ended" in str(result.error)


@pytest.mark.parametrize("on", ["mariadb", "mysql"])
def test_prepared_statement_is_rejected_on_execute(counter_on: Callable[[str], Counter], on: str) -> None:
    counter = counter_on(on)

    def prepare(session: Session, then: str) -> None:
        connection = session.connection()
        connection.exec_driver_sql("PREPARE prepared FROM 'COMMIT'")
        connection.exec_driver_sql(then)

    assert counter.deliver(after_applying(lambda session: prepare(session, "EXECUTE prepared"))) == rolled_back()
    assert counter.deliver(after_applying(lambda session: prepare(session, "DROP PREPARE prepared"))) == PROCESSED


def test_long_statement_without_a_keyword_is_not_parsed(
    counter_on: Callable[[str], Counter], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Parsing is slower than executing, and quadratic with unclosed quotes."""

    class Unread:
        def sub(self, *_: object) -> str:
            raise AssertionError("it was read")

    counter = counter_on("postgresql")
    database = counter.package.runtime.INBOX.backends["postgresql"].database
    monkeypatch.setattr(database.syntax, "ignored", Unread())
    assert counter.deliver(sending_raw(f"SELECT {', '.join(['1'] * 1000)}")) == PROCESSED


def test_backslash_escapes_follow_the_dialect(counter_on: Callable[[str], Counter]) -> None:
    """The same text can be a literal on MySQL and a statement on PostgreSQL, or the reverse."""
    assert counter_on("postgresql").deliver(sending_raw(r"SELECT '\'; COMMIT; SELECT '\'")) == rolled_back()
    for on in ("mariadb", "mysql"):
        assert counter_on(on).deliver(sending_raw(r"""SELECT "\"; COMMIT; " """)) == PROCESSED


@pytest.mark.parametrize(
    ("name", "for_it_alone", "allowed"),
    [("search_path", False, False), ("search_path", True, True), ("app.tenant", False, True)],
)
def test_set_config_with_bind_parameters_is_checked(
    counter_on: Callable[[str], Counter], name: str, for_it_alone: bool, allowed: bool
) -> None:
    """SQLAlchemy's `func` passes the arguments this way."""
    counter = counter_on("postgresql")

    def handle(session: Session, message: str) -> None:
        apply(session, message)
        session.execute(select(func.set_config(name, "public", for_it_alone)))

    assert counter.deliver(handle) == (PROCESSED if allowed else rolled_back())
