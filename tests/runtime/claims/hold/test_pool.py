"""After a failure, the hold leaves nothing on the connection. Each test ends with the check of its next use."""

import asyncio
import gc
import sqlite3
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from threading import Event, Thread

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import Session, sessionmaker

from tests.runtime.claims.hold.application import BLOCK, CONSUME, GUARDED_FORMS, RETURNED, awaited, fail, sql, write
from tests.runtime.claims.hold.drivers import EVERY_DRIVER, MAIN_DRIVERS, MYSQL, POSTGRESQL, on, on_async, on_sync
from tests.runtime.claims.hold.interruptions import SoftTimeLimit, cancel_at_await, raise_at_call
from tests.runtime.claims.hold.tables import NOTHING

each_form = pytest.mark.parametrize("form", [BLOCK, CONSUME])


def verdict_of_failure(app, form, work):
    """Deliver a message that must fail and store nothing, and classify its error."""
    with pytest.raises(Exception) as raised:
        app.deliver(form, work)
    assert app.stored() == NOTHING
    return app.package_of(form).classify(raised.value).name


@on(*POSTGRESQL, *MYSQL)
@pytest.mark.parametrize("writes_again", [False, True], ids=["before the commit", "before a write"])
def test_connection_is_lost(app, writes_again):
    def work(db):
        write(db)
        app.tables.kill(db.connection())
        if writes_again:
            write(db)

    verdicts = {form: verdict_of_failure(app, form, work) for form in GUARDED_FORMS}
    assert verdicts == dict.fromkeys(GUARDED_FORMS, "TRANSIENT")


@on(*POSTGRESQL)
@each_form
def test_serialization_failure_at_the_commit(app, form):
    def work(db):
        write(db)
        sql(db, "SELECT count(*) FROM scratch")
        with app.tables.engine.execution_options(isolation_level="SERIALIZABLE").begin() as other:
            other.exec_driver_sql("SELECT count(*) FROM work")
            other.exec_driver_sql("INSERT INTO scratch VALUES (1)")

    app.connect(isolation_level="SERIALIZABLE")
    assert verdict_of_failure(app, form, work) == "TRANSIENT"


@on(*POSTGRESQL)
@each_form
def test_deferred_constraint_fails_at_the_commit(app, form):
    def work(db):
        sql(db, "CREATE TABLE child (id int REFERENCES customer INITIALLY DEFERRED)")
        sql(db, "INSERT INTO child VALUES (9)")

    with pytest.raises(sa.exc.DBAPIError, match="child_id_fkey"):
        app.deliver(form, work)
    assert app.stored() == NOTHING


@on("sqlite3", "aiosqlite")
@each_form
def test_commit_finds_the_file_locked(app, form):
    app.connect(connect_args={"timeout": 0.01})
    with closing(sqlite3.connect(app.engine.url.database, isolation_level=None)) as reader:
        reader.execute("BEGIN")
        reader.execute("SELECT * FROM customer").fetchall()
        assert verdict_of_failure(app, form, write) == "TRANSIENT"


@on(*MYSQL)
@each_form
def test_deadlock(app, form):
    lock_first = "UPDATE customer SET id = id WHERE id = 1"

    def work(db):
        write(db)
        sql(db, lock_first)
        with app.tables.engine.connect() as other:
            # The server's victim is the transaction with fewer writes, whichever closes the cycle.
            other.exec_driver_sql("INSERT INTO customer VALUES " + ", ".join(f"({n})" for n in range(2, 99)))
            waiting = Thread(target=other.exec_driver_sql, args=[lock_first])
            waiting.start()
            try:
                sql(db, "UPDATE customer SET id = id WHERE id = 2")
            finally:
                waiting.join()

    assert verdict_of_failure(app, form, work) == "TRANSIENT"


@on(*MAIN_DRIVERS)
def test_invalidated_connection_and_retry_in_one_session(app):
    with app.session() as db:
        assert app.claim(db)
        db.connection().invalidate()
        db.rollback()
        assert app.claim(db)
        write(db)
        db.commit()
    assert app.stored() == ("a", 1)


@on(*MAIN_DRIVERS)
def test_invalidated_session(app):
    with pytest.raises(TimeoutError):
        app.deliver(BLOCK, lambda db: (write(db), db.invalidate(), fail()))
    assert app.stored() == NOTHING


@on(*MAIN_DRIVERS)
@pytest.mark.parametrize(
    "options", [{"pool_reset_on_return": "commit"}, {"poolclass": sa.StaticPool}], ids=["commits on return", "static"]
)
def test_failure_with_another_pool(app, options):
    app.connect(**options)
    app.fail_once()
    assert app.stored() == NOTHING


@on_sync(*MAIN_DRIVERS)
def test_failure_while_the_thread_has_the_connection_of_a_singleton_pool(app):
    with app.connect(poolclass=sa.SingletonThreadPool).connect() as outer:
        app.fail_once()
        write(outer, "b")
        outer.commit()
    assert app.stored() == ("b", 0)


@on_sync(*POSTGRESQL)
def test_reset_listener_that_closes_all_cursors(app):
    @sa.event.listens_for(app.connect(pool_reset_on_return=None), "reset")
    def reset(driver, _record, state):
        if not state.terminate_only:
            for statement in ("CLOSE ALL", "RESET ALL", "DISCARD TEMP"):
                driver.cursor().execute(statement)
            driver.rollback()

    app.fail_once()
    assert app.stored() == NOTHING


@on_sync(*MAIN_DRIVERS)
def test_abandoned_session_is_collected(app):
    assert app.claim(app.sessions())
    gc.collect()
    app.deliver()
    assert app.stored() == ("a", 1)


@on_sync(*MAIN_DRIVERS)
def test_driver_commits_after_a_failed_block(app):
    with app.engine.connect() as connection:
        with pytest.raises(TimeoutError):
            app.deliver(BLOCK, fail, sessions=sessionmaker(connection))
        connection.connection.cursor().execute("INSERT INTO work VALUES ('b')")
        connection.connection.commit()
    assert app.stored() == ("b", 0)


@on(*MAIN_DRIVERS)
@each_form
def test_commit_listener_writes(app, form):
    sa.event.listen(app.connect(), "commit", lambda connection: write(connection, "b"), once=True)
    app.deliver(form)
    assert app.stored() == ("ab", 1)


@on_sync(*MAIN_DRIVERS)
@pytest.mark.parametrize(("name", "expected"), [("after_commit", ("ab", 1)), ("after_rollback", ("b", 0))])
def test_session_listener_commits_on_the_connection(app, name, expected):
    with app.engine.connect() as connection, Session(connection) as db:
        sa.event.listen(db, name, lambda _: (write(connection, "b"), connection.commit()), once=True)
        with suppress(LookupError), db.begin():
            assert app.claim(db)
            write(db, "a")
            if name == "after_rollback":
                raise LookupError
    assert app.stored() == expected


@on_async(*EVERY_DRIVER)
@each_form
def test_timeout_during_the_work(app, form):
    async def deliver():
        async with asyncio.timeout(None) as timeout:

            def work(db):
                write(db)
                timeout.reschedule(0)
                awaited(asyncio.Event().wait())

            await app.delivery(form, work)

    with pytest.raises(TimeoutError):
        awaited(deliver())
    assert app.stored() == NOTHING


@on_async(*EVERY_DRIVER)
@pytest.mark.parametrize("form", GUARDED_FORMS)
def test_canceled_at_each_await(app, driver, form):
    def is_canceled_at(count):
        app.deliver(form, write, "connects")
        app.tables.clear()
        return awaited(cancel_at_await(app.delivery(form, write), count))

    # psycopg's pipeline does not suspend if its replies have already arrived.
    attempts = 50 if driver == "psycopg-async" else 1
    for count in range(1, 200):
        if not any(is_canceled_at(count) for _ in range(attempts)):
            break
        assert app.stored() in (NOTHING, ("a", 1)), count
        app.deliver(form)
        assert app.stored() == ("a", 1), count
    assert 3 < count < 199


def write_and_fail(db):
    write(db)
    fail()


@pytest.mark.filterwarnings("ignore:coroutine .* was never awaited")
@pytest.mark.parametrize(
    ("driver", "runtime", "form", "work"),
    # A case makes hundreds of deliveries, so each driver has one. Each form both succeeds and fails.
    [
        ("psycopg", "none", BLOCK, write_and_fail),
        ("asyncpg", "copy", CONSUME, write),
        ("sqlite3", "none", CONSUME, write_and_fail),
        ("aiosqlite", "none", BLOCK, write_and_fail),
        ("pymysql", "copy", BLOCK, write),
    ],
    indirect=["runtime"],
)
def test_signal_handler_raises_at_each_call(app, form, work):
    app.deliver(form)
    for count in range(1, 1000):
        app.tables.clear()
        signal = SoftTimeLimit()  # It stays alive with its traceback, as while a task queue reports it.
        with suppress(Exception), raise_at_call(app.package_of(form), count, signal):
            app.deliver(form, work)
        if not signal.__traceback__:
            break
        assert app.stored() in ((NOTHING, ("a", 1)) if work is write else (NOTHING,)), signal.__notes__
        assert app.send(form, write) == ((RETURNED,), "a", 1), signal.__notes__
    assert 20 < count < 999


@on("psycopg")
@each_form
@pytest.mark.parametrize("name", ["reset", "do_execute"])
def test_the_first_claim_leaves_another_threads_listener_running(app, form, name):
    engine = app.connect(pool_size=2)
    engine.connect().close()
    is_listening, has_claimed = Event(), Event()

    @sa.event.listens_for(engine, name)
    def wait_for_the_claim(*_):
        if not is_listening.is_set():
            is_listening.set()
            has_claimed.wait(60)

    def query():
        with engine.connect() as connection:
            return connection.scalar(sa.select(1))

    invalidations = []  # The pool only logs an error of its reset.
    sa.event.listen(engine, "invalidate", lambda _driver, _entry, error: invalidations.append(error))
    with ThreadPoolExecutor() as threads:
        result = threads.submit(query)
        assert is_listening.wait(60)
        try:
            app.deliver(form)
        finally:
            has_claimed.set()
    assert (result.result(), invalidations) == (1, [])
