"""Mistakes that the guards reject or miss, with their results, for test_documented_guards.py.

If only the runtime guards against one, quote its entry under "Fewer guards" in `inboxgen explain standalone`.
"""

from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest
from sqlalchemy import NullPool, create_engine, event, text
from sqlalchemy.exc import OperationalError
from sqlalchemy.orm import Session, sessionmaker

from tests.databases.topology.private_servers import postgresql_server
from tests.databases.topology.waiting import TIMEOUT, wait_until
from tests.runtime.guards import commit_listeners, handlers, raw_driver, shared_connections, statements
from tests.runtime.guards.claim_counts import DRIVERS, MODULES
from tests.runtime.guards.conftest import ENGINES
from tests.runtime.guards.delivery import Counter, DeliveryResult, apply, fail, rolled_back
from tests.runtime.guards.handlers import after_applying, sending_raw
from tests.runtime.guards.session_factories import bound_to_two, other_database, with_attached_file
from tests.runtime.guards.table_faults import alter_schema
from tests.support import shop
from tests.support.servers import MYSQL_DIALECTS

SERVERS = ("postgresql", *MYSQL_DIALECTS)
REJECTED = rolled_back()
APPLIED = DeliveryResult("PROCESSED", credits=1, markers=1)
WITHOUT_MARKER = DeliveryResult("AtomicityError", credits=1, markers=0)  # A redelivery repeats the credit.


@dataclass(frozen=True)
class Mistake:
    name: str
    on: str
    deliver: Callable[[Counter], DeliveryResult]
    listed: str = ""  # a quotation from "Fewer guards", if only the runtime guards against the mistake
    result: DeliveryResult = REJECTED
    standalone_result: DeliveryResult | None = None  # if it differs
    alters_database: bool = False


def on(databases, name, deliver, **options):
    return [Mistake(name, database, deliver, **options) for database in databases]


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


def failing_after(end):
    def handle(session, message):
        apply(session, message)
        end(session)
        raise LookupError

    return handle


def in_a_procedure(sql, handler_for, counter):
    alter_schema(counter, [f"CREATE PROCEDURE settle{counter.message}() {sql}"])
    return counter.deliver(handler_for(executing(f"CALL settle{counter.message}()")))


def executing(sql):
    return lambda session: session.connection().exec_driver_sql(sql)


def driver_of(session):
    return session.connection().connection.driver_connection


def committing_on_the_driver(session):
    driver_of(session).commit()


def restarting_on_the_driver(session, message):
    credit = shop.credit(message).compile(session.get_bind(), compile_kwargs={"literal_binds": True})
    driver = driver_of(session)
    driver.rollback()
    driver.cursor().execute(str(credit))
    driver.commit()


def catching_an_error_in_a_later_row(session):
    with pytest.raises(OperationalError, match="overflow"):
        session.execute(text("SELECT abs(column1) FROM (VALUES (1), (2), (-9223372036854775808))")).all()


def overlapping(counter):
    """Start a statement while one is running, as a second task or thread would."""

    def handle(session, message):
        @event.listens_for(counter.engine, "do_execute", once=True)
        def start_another(*_):
            apply(session, message)

        session.execute(text("SELECT 1"))

    return counter.deliver(handle)


def in_autocommit_mode(counter):
    return counter.deliver(sessions=sessionmaker(counter.engine.execution_options(isolation_level="AUTOCOMMIT")))


def copying_frozen_rows(session):
    session.execute(text("CREATE TEMPORARY TABLE imported (id INTEGER)"))
    with driver_of(session).cursor().copy("COPY imported FROM STDIN (FREEZE)"):
        pass


def deleting_the_marker(session, message):
    session.execute(text("DELETE FROM inbox WHERE message_id = :id"), {"id": message})


def executing_a_prepared_commit(session):
    session.execute(text("PREPARE prepared FROM 'COMMIT'"))
    session.execute(text("EXECUTE prepared"))


def running_a_script(session):
    driver_of(session).executescript("SELECT 1")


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


def setting_options(session, message):
    session.connection(execution_options={"isolation_level": "READ UNCOMMITTED"})
    apply(session, message)


def with_wal_and_attach(counter):
    file = Path(counter.engine.url.database).with_name("other.db")
    return counter.deliver(sessions=with_attached_file(counter, file, main="WAL", other="DELETE"))


def without_innodb(counter):
    alter_schema(counter, ["ALTER TABLE inbox ENGINE=MEMORY"])
    return counter.deliver()


class TimeLimit(Exception):
    """What a signal handler raises."""


def catching_an_interruption(counter):
    execute = counter.engine.dialect.do_execute

    def interrupt(cursor, sql, *arguments):
        if sql == "SELECT 'slow'":
            raise TimeLimit
        execute(cursor, sql, *arguments)

    counter.engine.dialect.do_execute = interrupt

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


# A quotation from "Fewer guards".
REDIRECTS = "A statement that changes the connection's schema or role"


def in_sql():
    for sql in ("COMMIT", "ROLLBACK"):  # tests/runtime/claims/hold/ending_sql.py has the other statements.
        yield from on(ENGINES, sql, by(sending_raw(sql)))
    yield from on(MYSQL_DIALECTS, "DDL", by(sending_raw("DROP TABLE IF EXISTS absent")))
    yield from on(MYSQL_DIALECTS, "EXECUTE", by(after_applying(executing_a_prepared_commit)))
    for database, redirections in statements.REDIRECTING_STATEMENTS.items():
        for sql in redirections:
            yield Mistake(sql, database, by(sending_raw(sql)), listed=REDIRECTS)


def through_sqlalchemy():
    for way, handler in handlers.COMMITS.items():
        yield from on(ENGINES, f"commit: {way}", by(handler))
    for way, handler in handlers.ROLLBACKS.items():
        yield from on(ENGINES, f"rollback: {way}", by(handler))
    yield from on(ENGINES, "before_commit hook", commit_listeners.committing_before_the_commit)
    closes = partial(on_a_shared_connection, shared_connections.close_other_session)
    yield Mistake("shared connection, close", "sqlite", closes)
    commits = partial(on_a_shared_connection, shared_connections.commit_from_other_session)
    yield Mistake("shared connection, commit", "sqlite", commits, result=rolled_back("LookupError"))
    for way, handler in handlers.SWALLOWS.items():
        yield from on(ENGINES, f"caught error: {way}", by(handler))
    yield Mistake("caught error: raw cursor", "postgresql", by(handlers.swallow_unseen))
    yield from on(ENGINES, "overlap", overlapping)
    catches = by(after_applying(catching_an_error_in_a_later_row))
    yield Mistake("caught error: later row", "sqlite", catches, result=APPLIED)


def through_the_driver():
    commits = by(failing_after(committing_on_the_driver))
    yield from on(("sqlite", "postgresql"), "raw commit", commits)
    yield Mistake("executescript", "sqlite", by(after_applying(running_a_script)))
    yield from on(MYSQL_DIALECTS, "raw commit", commits, result=WITHOUT_MARKER)
    fails, succeeds = (partial(in_a_procedure, "COMMIT", handler) for handler in (failing_after, after_applying))
    yield from on(MYSQL_DIALECTS, "procedure commits, failure", fails, result=WITHOUT_MARKER)
    yield from on(MYSQL_DIALECTS, "procedure commits", succeeds, result=APPLIED)
    for sql in ("ROLLBACK", "BEGIN ROLLBACK; SELECT 'failed'; END"):
        yield from on(MYSQL_DIALECTS, f"procedure: {sql}", partial(in_a_procedure, sql, writing_after))
    rolls_back = writing_after(lambda session: driver_of(session).rollback())
    yield from on(ENGINES, "raw rollback", by(rolls_back))
    yield from on(ENGINES, "raw ROLLBACK", by(writing_after(raw_driver.roll_back_by_statement)))
    yield Mistake("ON CONFLICT ROLLBACK", "sqlite", by(writing_after(raw_driver.roll_back_by_conflict)))
    for driver in ("pg8000", "mysqlclient"):
        yield Mistake(driver, DRIVERS[driver][0], by(rolls_back, driver))
    restarts = by(writing_after(raw_driver.ROLLBACKS["method, select"]))
    yield Mistake("raw rollback, query", "postgresql", restarts)
    copy_only = DeliveryResult("AtomicityError", credits=1, markers=1)
    yield from on(ENGINES, "raw rollback, copy", rolling_back_for_a_copy, result=copy_only)
    chains = by(writing_after(partial(raw_driver.execute_raw, sql="ROLLBACK AND CHAIN")), "psycopg2")
    yield Mistake("psycopg2", "postgresql", chains)
    yield from on(SERVERS, "raw restart", by(restarting_on_the_driver), result=WITHOUT_MARKER)


def ruled_out_by_the_hold():
    yield Mistake("CLOSE ALL", "postgresql", by(sending_raw("CLOSE ALL")))
    freezes = by(after_applying(copying_frozen_rows), "psycopg")
    yield Mistake("FREEZE", "postgresql", freezes, result=rolled_back("InvalidTransactionState"))
    saves = by(after_applying(partial(raw_driver.execute_raw, sql="SAVEPOINT own")))
    yield Mistake("raw SAVEPOINT", "sqlite", saves, result=rolled_back("OperationalError"))
    yield from on(MYSQL_DIALECTS, "marker deleted", by(deleting_the_marker))


def around_the_handler():
    yield from on(ENGINES, "second database", with_a_second_database)
    yield from on(ENGINES, "late options", by(setting_options))
    leaves, commits = (partial(writing_in_another_session, commits=commits) for commits in (False, True))
    yield from on(SERVERS, "other session", leaves)
    yield from on(SERVERS, "other session commits", commits, result=APPLIED)
    yield from on(ENGINES, "AUTOCOMMIT", in_autocommit_mode)
    yield Mistake("ATTACH", "sqlite", with_wal_and_attach, alters_database=True)
    yield from on(MYSQL_DIALECTS, "MEMORY", without_innodb, alters_database=True)
    yield from on(ENGINES, "open transaction", shared_connections.session_with_earlier_work)
    raised = rolled_back("LookupError")
    yield from on(ENGINES, "failed commit", hiding_a_failed_commit, standalone_result=raised)
    results = {"result": raised, "standalone_result": rolled_back("OSError")}
    yield from on(ENGINES, "failed rollback", with_a_failing_rollback, **results)
    yield Mistake("commit listener", "postgresql", commit_listeners.hidden_at_commit)
    yield from on(ENGINES, "signal", catching_an_interruption)
    unconfirmed = DeliveryResult("OperationalError", credits=1, markers=1)
    yield Mistake("standby", "postgresql", canceling_the_wait_for_a_standby, result=unconfirmed)


MISTAKES = [*through_sqlalchemy(), *in_sql(), *through_the_driver(), *ruled_out_by_the_hold(), *around_the_handler()]
