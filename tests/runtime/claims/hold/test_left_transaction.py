"""A handler ends the transaction where SQLAlchemy does not see it, and continues in one that has no marker."""

from contextlib import suppress

import pytest
import sqlalchemy as sa

from tests.runtime.claims.hold.application import CONSUME, Result, awaited, driver_of, fail, write
from tests.runtime.claims.hold.drivers import (
    EVERY_DRIVER,
    MYSQL,
    REAL_DRIVERS,
    SQLITE,
    drivers_of,
    on,
    on_async,
    on_sync,
)
from tests.runtime.claims.hold.mistakes import after_a_write, caught, execute, roll_back_on_driver
from tests.runtime.claims.hold.tables import NOTHING
from tests.runtime.guards.raw_driver import ROLLBACKS, execute_raw, roll_back_by_conflict, roll_back_by_method

pytestmark = pytest.mark.tier("local")

# These cannot refuse a commit.
MYSQL_DRIVERS = drivers_of("mariadb", "mysql")
WRITE_B = "INSERT INTO work VALUES ('b')"
each_end = pytest.mark.parametrize("end", ["ROLLBACK", "COMMIT"])


def call(procedure):
    return lambda db: db.execute(sa.text(f"CALL {procedure}()"))


# Rollbacks.


def write_in_savepoint(db):
    with db.begin_nested():
        write(db)


def write_and_retry(db):
    caught(write)(db)
    write(db)


def write_nothing(_db):
    """Return, as if the work had survived."""


WRITES = (write, write_in_savepoint, write_and_retry, write_nothing)


@on(*REAL_DRIVERS)
@pytest.mark.parametrize("way", ROLLBACKS)
def test_nothing_is_committed_after_a_rollback(app, way):
    for step in WRITES:
        result = app.send(CONSUME, after_a_write(ROLLBACKS[way], step))
        assert result == Result(("AtomicityError",), "", 0), step.__name__
    app.check_redelivery()


@on(*REAL_DRIVERS)
@pytest.mark.parametrize("caught_writes", [0, 2])
def test_error_after_a_rollback_gives_the_reason(app, caught_writes):
    def work(db):
        write(db)
        roll_back_by_method(db)
        for _ in range(caught_writes):
            with suppress(app.managed.AtomicityError):
                write(db)

    app.check_rejected(work, match="failed or ended")


@on("asyncpg")
def test_no_write_commits_by_itself_after_a_rollback_on_asyncpg(app):
    """SQLAlchemy's adapter does not know of this rollback, so it would send no BEGIN."""
    app.check_rejected(lambda db: (roll_back_on_driver(db), write(db)), match="failed or ended")


@on(*SQLITE)
@pytest.mark.parametrize("step", WRITES)
def test_conflict_that_rolls_back(app, step):
    app.check_rejected(after_a_write(roll_back_by_conflict, step))
    app.check_redelivery()


@on(*SQLITE)
def test_error_that_rolls_back_inside_a_savepoint_keeps_its_verdict(app):
    def work(db):
        with db.begin_nested():
            db.execute(sa.text("INSERT OR ROLLBACK INTO inbox SELECT * FROM inbox"))

    with pytest.raises(sa.exc.IntegrityError) as raised:
        app.deliver(CONSUME, work)
    assert app.managed.classify(raised.value).name != "OTHER"
    assert app.stored() == NOTHING
    app.check_redelivery()


@on(*MYSQL)
def test_procedures_rollback_is_noticed_even_if_its_result_is_not_read(app):
    app.check_rejected(after_a_write(call("give_up")))
    app.check_rejected(after_a_write(lambda db: call("give_up")(db).all()))


# A new transaction after a rollback or a commit.


def check_restart(app, end, work, stored="ab"):
    """Check that a restart loses nothing: it is rejected, or all the work is stored."""
    if end == "COMMIT" and app.driver in MYSQL_DRIVERS:
        app.check_processed(work, stored)
        assert app.deliver(CONSUME).outcome.name == "DUPLICATE"
        assert app.stored() == (stored, 1)
    else:
        app.check_rejected(work)
        app.check_redelivery()


@on_sync(*REAL_DRIVERS)
@each_end
def test_restart_on_the_drivers_cursor(app, end):
    def restart(db):
        cursor = db.connection().connection.cursor()
        cursor.execute(end)
        if app.driver not in MYSQL_DRIVERS:
            cursor.execute("BEGIN")
        cursor.execute(WRITE_B)

    check_restart(app, end, after_a_write(restart))


@on_async("asyncpg", *MYSQL_DRIVERS)
@each_end
def test_restart_on_an_async_driver(app, end):
    def restart(db):
        driver = driver_of(db)
        if app.driver == "asyncpg":
            awaited(driver.execute(f"{end}; BEGIN; {WRITE_B}"))
        else:
            awaited(driver.query(end))
            awaited(driver.query(WRITE_B))

    check_restart(app, end, after_a_write(restart))


@on(*MYSQL)
@each_end
def test_restart_in_a_procedure(app, end):
    app.tables.execute(
        "DROP PROCEDURE IF EXISTS start_over",
        f"CREATE PROCEDURE start_over() BEGIN {end}; START TRANSACTION; {WRITE_B}; END",
    )
    check_restart(app, end, after_a_write(call("start_over")))


@on(*EVERY_DRIVER)
@each_end
def test_end_on_the_dbapi_connection_before_the_first_write(app, end):
    """This is common after COPY."""

    def work(db):
        getattr(db.connection().connection.dbapi_connection, end.lower())()
        write(db)

    check_restart(app, end, work, "a")


@on("psycopg2")
@pytest.mark.parametrize("statements", [["ROLLBACK; BEGIN"], ["ROLLBACK AND CHAIN"], ["ROLLBACK", "BEGIN"]], ids=str)
def test_restart_that_psycopg2_does_not_notice(app, statements):
    def work(db):
        for statement in statements:
            execute_raw(db, statement)
        write(db)

    app.check_rejected(work)


@on("psycopg", "psycopg2")
def test_raw_statements_and_savepoints_are_not_taken_for_a_restart(app):
    def work(db):
        cursor = db.connection().connection.cursor()
        for statement in ("SELECT 1", "SAVEPOINT own", "ROLLBACK TO own"):
            cursor.execute(statement)
        if app.driver == "psycopg":
            with cursor.connection.transaction():
                cursor.execute("SELECT 1")
        db.execute(sa.text("SELECT 1"), execution_options={"stream_results": True}).all()
        write(db)

    app.check_processed(work)


@on(*MYSQL)
def test_commit_in_a_procedure_matters_only_if_the_work_fails(app):
    settle = execute("CALL settle()")
    app.check_rejected(lambda db: (settle(db), write(db), fail()), match="The marker has been deleted")
    app.check_processed(after_a_write(settle))
