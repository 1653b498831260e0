"""The mistakes that docs/reference/guards.md describes, for test_documented_guards.py.

To add one, quote the passage of guards.md that describes it. If a standalone package does not reject it, also quote
its entry under "Fewer guards" in inboxgen/diagnostics/explanations/standalone.md.
"""

import re
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest
from sqlalchemy import NullPool, create_engine, event, text
from sqlalchemy.orm import Session, sessionmaker

from tests.databases.topology.private_servers import postgresql_server
from tests.databases.topology.waiting import TIMEOUT, wait_until
from tests.runtime.guards import commit_listeners, handlers, raw_driver, shared_connections, statements
from tests.runtime.guards.claim_counts import DRIVERS, MODULES
from tests.runtime.guards.conftest import ENGINES
from tests.runtime.guards.delivery import Counter, DeliveryResult, apply, fail
from tests.runtime.guards.handlers import after_applying, sending_raw
from tests.runtime.guards.session_factories import bound_to_two, other_database, with_attached_file
from tests.runtime.guards.table_faults import alter_schema
from tests.support import shop
from tests.support.servers import MYSQL_DIALECTS

SERVERS = ("postgresql", *MYSQL_DIALECTS)


@dataclass(frozen=True)
class Mistake:
    name: str
    on: str
    deliver: Callable[[Counter], DeliveryResult]
    described: str  # a quotation from guards.md
    listed: str = ""  # a quotation from "Fewer guards", unless a standalone package rejects the mistake
    error: str = "AtomicityError"  # what a standalone package raises if it does
    with_runtime: str = "AtomicityError"  # the runtime's exception or outcome
    alters_database: bool = False


def on(databases, name, deliver, *quotations, **options):
    return [Mistake(name, database, deliver, *quotations, **options) for database in databases]


def by(handler, driver=None):
    """Return a function that delivers to the handler, optionally through another driver."""

    def deliver(counter):
        if driver:
            pytest.importorskip(MODULES.get(driver, driver))
            url = counter.engine.url.set(drivername=DRIVERS[driver][1])
            counter = replace(counter, engine=create_engine(url, poolclass=NullPool))
        return counter.deliver(handler)

    return deliver


def writing_after(end):
    def handle(session, message):
        apply(session, message)
        end(session)
        apply(session, message)

    return handle


def in_a_procedure(sql, counter):
    alter_schema(counter, [f"CREATE PROCEDURE settle{counter.message}() {sql}"])
    return counter.deliver(sending_raw(f"CALL settle{counter.message}()"))


def executing_a_prepared_commit(session):
    session.execute(text("PREPARE prepared FROM 'COMMIT'"))
    session.execute(text("EXECUTE prepared"))


def running_a_script(session):
    session.connection().connection.driver_connection.executescript("SELECT 1")


def rolling_back_for_a_copy(counter):
    def let_a_copy_in(session):
        raw_driver.roll_back_by_method(session)
        with ThreadPoolExecutor() as pool:
            pool.submit(counter.deliver).result(TIMEOUT)

    return counter.deliver(writing_after(let_a_copy_in))


def writing_in_another_session(counter, *, commits):
    with Session(counter.engine) as other:

        def handle(_session, message):
            apply(other, message)
            if commits:
                other.commit()

        return counter.deliver(handle)


def on_a_shared_connection(deliver, counter):
    return deliver(shared_connections.with_one_connection(counter))


def with_a_second_database(counter):
    with TemporaryDirectory() as folder, other_database(Path(folder), counter) as other:
        return bound_to_two(counter, other)


def with_wal_and_attach(counter):
    file = Path(counter.engine.url.database).with_name("other.db")
    return counter.deliver(sessions=with_attached_file(counter, file, main="WAL", other="DELETE"))


def without_innodb(counter):
    alter_schema(counter, ["ALTER TABLE inbox ENGINE=MEMORY"])
    return counter.deliver()


class TimeLimit(Exception):
    """What a signal handler raises."""


def catching_an_interruption(counter):
    @event.listens_for(counter.engine, "do_execute")
    def interrupt(_cursor, sql, *_):
        if sql == "SELECT 'slow'":
            raise TimeLimit

    def query(session):
        with suppress(TimeLimit), session.begin_nested():
            session.execute(text("SELECT 'slow'"))

    return counter.deliver(after_applying(query))


def hiding_a_failed_commit(counter):
    class Quiet(Session):
        def commit(self):
            with suppress(LookupError):
                super().commit()

    @event.listens_for(counter.engine, "commit")
    def prevent_it(_connection):
        raise LookupError

    return counter.deliver(sessions=sessionmaker(counter.engine, class_=Quiet))


def with_a_failing_rollback(counter):
    def roll_back(driver):
        del counter.engine.dialect.do_rollback
        counter.engine.dialect.do_rollback(driver)
        raise OSError

    def handle(session, message):
        counter.engine.dialect.do_rollback = roll_back
        fail(session, message)

    return counter.deliver(handle)


def canceling_the_wait_for_a_standby(counter):
    """Use a private server, whose synchronous standby never connects."""
    with ThreadPoolExecutor() as pool, postgresql_server() as server:
        counter = replace(counter, engine=create_engine(server.url(), poolclass=NullPool))
        with counter.engine.begin() as connection:
            shop.create_tables(connection, counter.package)
        server.crash()
        server.start("--synchronous_standby_names=standby")
        server.sql("CHECKPOINT")  # The checkpointer is what publishes the setting.
        delivery = pool.submit(counter.deliver)
        (pid,) = wait_until(lambda: server.sql("SELECT pid FROM pg_stat_activity WHERE wait_event = 'SyncRep'"))
        server.sql(f"SELECT pg_cancel_backend({pid})")
        return delivery.result(TIMEOUT)


# Quotations from guards.md.
ENDS = "commits, rolls back or closes the transaction"
SQL = "executes SQL that ends the transaction"
CATCHES = "catches a database error and continues"
DDL = "the guards also reject DDL, `LOCK TABLES` and `EXECUTE`"
BYPASSES = "A handler can commit or roll back on the raw driver connection"
CONTINUES = "The guards keep later SQLAlchemy statements from being committed without the marker"
# Quotations from "Fewer guards".
ELSEWHERE = "A handler's writes in another session or database"
RAW_COMMIT = "A commit through the driver"
RAW_ROLLBACK = "A rollback through the driver"
SHARED = "A commit by another session on the same connection"
REDIRECTS = "A statement that changes the connection's schema or role"

# The statements that a standalone package sends to the database, by their entry under "Fewer guards".
MISSED_STATEMENTS = {
    "PostgreSQL's `UPDATE ...; END`": r"^UPDATE .*; END$",
    "a nested comment": r"^/\* a /\*",
    "a name that contains `$x$`": r"a\$x\$",
    "a backslash before a quote": r"E'\\'",
    "a byte order mark": r"^\ufeff",
    "an executable comment": r"^/\*M?!\d+ COMMIT",
    "a compound statement that starts with `IF`, `CASE` or `FOR`": r"^(IF|CASE|FOR) ",
    "`SET STATEMENT ... FOR COMMIT`": r"^SET STATEMENT",
    "`EXECUTE`": r"^EXECUTE",
    "`SET autocommit`": r"(?i)^SET .*autocommit",
    "`ANALYZE TABLE`": r"^ANALYZE",
    "`OPTIMIZE TABLE`": r"^OPTIMIZE",
    "`UNLOCK TABLES`": r"^UNLOCK",
}
# A standalone package would send these too, and their effects would outlast the test's database.
SERVER_WIDE = ("FLUSH TABLES", "SET DEFAULT ROLE NONE", "PREPARE TRANSACTION 'credit'")
# A standalone package sends this one, but the driver does not allow several statements.
SERVER_ERRORS = {"SET @v = 1--1; COMMIT": "ProgrammingError"}
ENDINGS = {
    "sqlite": [*statements.STANDARD, *statements.SQLITE],
    "postgresql": [
        *statements.STANDARD,
        *statements.POSTGRESQL,
        "UPDATE orders SET number = number; END",
        r"SELECT E'\''; COMMIT; SELECT ''",
    ],
    "mysql": statements.MYSQL,
    "mariadb": statements.MARIADB,
}


def ending_by_statement(sql, counter):
    alter_schema(counter, ["CREATE TABLE IF NOT EXISTS scratch (id INTEGER)"])
    return counter.deliver(sending_raw(sql))


def in_sql():
    for database, endings in ENDINGS.items():
        for sql in (*statements.EVERYWHERE, *endings):
            if sql not in SERVER_WIDE:
                listed = next((entry for entry, pattern in MISSED_STATEMENTS.items() if re.search(pattern, sql)), "")
                error = SERVER_ERRORS.get(sql, "AtomicityError")
                yield Mistake(sql, database, partial(ending_by_statement, sql), SQL, listed, error)
    yield from on(MYSQL_DIALECTS, "EXECUTE", by(after_applying(executing_a_prepared_commit)), DDL, "`EXECUTE`")
    for database, redirections in statements.REDIRECTING_STATEMENTS.items():
        for sql in redirections:
            described = "changes the connection's schema or role" if "ROLE" in sql else "The guards reject `USE`"
            yield Mistake(sql, database, by(sending_raw(sql)), described, REDIRECTS)


def through_sqlalchemy():
    for way, handler in handlers.COMMITS.items():
        yield from on(ENGINES, f"commit: {way}", by(handler), ENDS)
    for way, handler in handlers.ROLLBACKS.items():
        yield from on(ENGINES, f"rollback: {way}", by(handler), ENDS)
    yield from on(ENGINES, "before_commit hook", commit_listeners.committing_before_the_commit, ENDS)
    closes = partial(on_a_shared_connection, shared_connections.close_other_session)
    yield Mistake("shared connection, close", "sqlite", closes, ENDS)
    commits = partial(on_a_shared_connection, shared_connections.commit_from_other_session)
    yield Mistake("shared connection, commit", "sqlite", commits, ENDS, SHARED, with_runtime="LookupError")
    for way, handler in handlers.SWALLOWS.items():
        yield from on(ENGINES, f"caught error: {way}", by(handler), CATCHES)
    yield Mistake("caught error: raw cursor", "postgresql", by(handlers.swallow_unseen), CATCHES)


def through_the_driver():
    commit = by(writing_after(lambda session: session.connection().connection.commit()))
    yield from on(ENGINES, "raw commit", commit, BYPASSES, RAW_COMMIT)
    yield Mistake("executescript", "sqlite", by(after_applying(running_a_script)), BYPASSES, RAW_COMMIT)
    yield from on(MYSQL_DIALECTS, "procedure commits", partial(in_a_procedure, "COMMIT"), BYPASSES, RAW_COMMIT)
    yield from on(MYSQL_DIALECTS, "procedure rolls back", partial(in_a_procedure, "ROLLBACK"), BYPASSES)
    reports = partial(in_a_procedure, "BEGIN ROLLBACK; SELECT 'failed'; END")
    listed = "with PyMySQL, if the procedure returns a result"
    yield from on(MYSQL_DIALECTS, "procedure rolls back, result", reports, BYPASSES, listed)
    rolls_back = writing_after(raw_driver.roll_back_by_method)
    yield from on(ENGINES, "raw rollback", by(rolls_back), CONTINUES)
    yield from on(ENGINES, "raw ROLLBACK", by(writing_after(raw_driver.roll_back_by_statement)), CONTINUES)
    yield Mistake("ON CONFLICT ROLLBACK", "sqlite", by(writing_after(raw_driver.roll_back_by_conflict)), CONTINUES)
    for driver in ("pg8000", "mysqlclient"):
        yield Mistake(driver, DRIVERS[driver][0], by(rolls_back, driver), CONTINUES, "with pg8000 and mysqlclient")
    restarts = by(writing_after(raw_driver.ROLLBACKS["method, select"]))
    yield Mistake("raw rollback, query", "postgresql", restarts, CONTINUES, "if a new transaction begins")
    yield from on(ENGINES, "raw rollback, copy", rolling_back_for_a_copy, CONTINUES, "if a concurrent copy")
    chains = by(writing_after(partial(raw_driver.execute_raw, sql="ROLLBACK AND CHAIN")), "psycopg2")
    described = "On psycopg2, the guards miss a transaction"
    yield Mistake("psycopg2", "postgresql", chains, described, RAW_ROLLBACK, with_runtime="PROCESSED")


def around_the_handler():
    yield from on(ENGINES, "second database", with_a_second_database, "uses a second connection", ELSEWHERE)
    leaves, commits = (partial(writing_in_another_session, commits=commits) for commits in (False, True))
    yield from on(SERVERS, "other session", leaves, "uncommitted writes in another session", ELSEWHERE)
    described = "committed in another session"
    yield from on(SERVERS, "other session commits", commits, described, ELSEWHERE, with_runtime="PROCESSED")
    yield Mistake("ATTACH", "sqlite", with_wal_and_attach, "in WAL mode", "in WAL mode", alters_database=True)
    listed = "A marker table without transactions"
    yield from on(MYSQL_DIALECTS, "MEMORY", without_innodb, "does not use InnoDB", listed, alters_database=True)
    yield from on(ENGINES, "open transaction", shared_connections.session_with_earlier_work, "already in a transaction")
    yield from on(ENGINES, "failed commit", hiding_a_failed_commit, "hides failed commits", error="LookupError")
    errors = {"error": "OSError", "with_runtime": "LookupError"}
    yield from on(ENGINES, "failed rollback", with_a_failing_rollback, "A failed rollback", **errors)
    described, listed = "must not swallow an error", "A database error that a listener catches during the commit"
    yield Mistake("commit listener", "postgresql", commit_listeners.hidden_at_commit, described, listed)
    described, listed = "If it interrupts a driver call", "An exception that a signal handler raises"
    yield from on(ENGINES, "signal", catching_an_interruption, described, listed)
    described, listed = "canceling a `COMMIT` that waits", "A canceled wait for a synchronous standby"
    deliver = canceling_the_wait_for_a_standby
    yield Mistake("standby", "postgresql", deliver, described, listed, with_runtime="OperationalError")


MISTAKES = [*through_sqlalchemy(), *in_sql(), *through_the_driver(), *around_the_handler()]
