"""No pooled connection keeps a setting or a lock because the hold has stopped the work's cleanup."""

from contextlib import suppress
from uuid import uuid4

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import sessionmaker

from inboxgen.runtime.claims.mssql import SQLServer
from inboxgen.runtime.claims.mysql import MySQL
from inboxgen.runtime.claims.sqlite import SQLite
from tests.runtime.claims.hold.application import BLOCK, CONSUME, driver_of, sql, write
from tests.runtime.claims.hold.drivers import MYSQL, SQLITE, on
from tests.runtime.claims.hold.tables import NOTHING

each_form = pytest.mark.parametrize("form", [BLOCK, CONSUME])
VIOLATION = "INSERT INTO customer VALUES (1)"


def failing(before, cleanup, fail=lambda db: sql(db, VIOLATION)):
    def work(db):
        write(db)
        sql(db, before)
        try:
            fail(db)
        finally:
            sql(db, cleanup)

    return work


def next_user_reads(app, query):
    with app.engine.connect() as connection:
        return connection.exec_driver_sql(query).scalar()


def pooled_driver(app):
    with app.session() as db:
        return driver_of(db)


def setting(app):
    """Return the statements that change a setting, restore it and read it."""
    if app.engine.name == "sqlite":
        return "PRAGMA recursive_triggers = 1", "PRAGMA recursive_triggers = 0", "PRAGMA recursive_triggers"
    return "SET foreign_key_checks = 0", "SET foreign_key_checks = 1", "SELECT @@foreign_key_checks"


def can_lock(app, name):
    """Take a lock on another connection, without a checkout from the application's pool."""
    with app.tables.engine.begin() as connection:
        if app.engine.name != "postgresql":
            return sql_scalar(connection, f"SELECT GET_LOCK('{name}', 5) AND RELEASE_LOCK('{name}')") == 1
        connection.exec_driver_sql("SET LOCAL lock_timeout = '5s'")
        return sql_scalar(connection, f"SELECT true FROM pg_advisory_xact_lock(hashtext('{name}'))")


def sql_scalar(connection, query):
    return connection.exec_driver_sql(query).scalar()


@on(*MYSQL, *SQLITE)
@each_form
def test_a_finally_clause_restores_its_setting(app, form):
    change, restore, read = setting(app)
    before = (next_user_reads(app, read), pooled_driver(app))
    assert app.send(form, failing(change, restore)) == (("IntegrityError",), "", 0)
    assert (next_user_reads(app, read), pooled_driver(app)) == before


@on("pymysql", "asyncmy-on-mysql", *SQLITE)
@each_form
def test_the_work_recovers_from_a_savepoint_with_a_finally_clause(app, form):
    change, restore, read = setting(app)
    before = next_user_reads(app, read)

    def work(db):
        with suppress(sa.exc.IntegrityError), db.begin_nested():
            failing(change, restore)(db)
        write(db, "b")

    app.deliver(form, work)
    assert (app.stored(), next_user_reads(app, read)) == (("b", 1), before)


@on("pymysql", "sqlite3")
@each_form
def test_cleanup_does_not_excuse_a_caught_error(app, form):
    def work(db):
        with suppress(sa.exc.IntegrityError):
            failing(*setting(app)[:2])(db)

    assert app.send(form, work) == (("AtomicityError",), "", 0)


@on("pymysql")
@each_form
def test_a_finally_clause_drops_its_temporary_table(app, form):
    work = failing("CREATE TEMPORARY TABLE staged (id INT)", "DROP TEMPORARY TABLE staged")
    assert app.send(form, work, work) == (("IntegrityError", "IntegrityError"), "", 0)


@on("pymysql", "asyncmy-on-mysql")
@each_form
@pytest.mark.parametrize(
    ("release", "error"),
    [("SELECT RELEASE_LOCK('{}')", "IntegrityError"), ("SELECT RELEASE_LOCK('{}') FROM customer", "AtomicityError")],
    ids=["sent", "refused"],
)
def test_a_named_lock_is_free_while_the_pool_is_idle(app, form, release, error):
    name = uuid4().hex
    assert app.send(form, failing(f"SELECT GET_LOCK('{name}', 0)", release.format(name))) == ((error,), "", 0)
    assert can_lock(app, name)


@on("psycopg2", "asyncpg")
@each_form
@pytest.mark.parametrize(
    "fail", [lambda db: sql(db, "COMMIT"), lambda db: db.connection().commit()], ids=["SQL", "call"]
)
def test_an_advisory_lock_is_free_after_a_rejected_commit(app, form, fail):
    name = uuid4().hex
    lock, unlock = (f"SELECT pg_advisory_{action}(hashtext('{name}'))" for action in ("lock", "unlock"))
    with pytest.raises((app.package_of(form).AtomicityError, sa.exc.InvalidRequestError)):
        app.deliver(form, failing(lock, unlock, fail))
    assert can_lock(app, name)


@on("pymysql")
def test_a_connection_that_the_application_keeps_is_closed_only_when_it_is_returned(app):
    seen = []
    sa.event.listen(app.connect(), "checkin", lambda driver, _: seen.append(driver.open))
    with app.engine.connect() as connection:
        with pytest.raises(app.caller.AtomicityError):
            app.deliver(BLOCK, failing("SET @tenant = 7", "DELETE FROM work"), sessions=sessionmaker(connection))
        assert sql_scalar(connection, "SELECT @tenant") == 7
    assert seen == [True]  # The application's own listener can still use it.
    assert next_user_reads(app, "SELECT @tenant") is None


@on("mysqlclient-on-mysql", "mysqlclient")
@each_form
@pytest.mark.parametrize("cleanup", ["SELECT 1; CALL settle()", "/*! CALL settle(); */ SELECT 1", "CALL settle()"])
def test_no_statement_commits_after_an_error(app, form, cleanup):
    assert app.send(form, failing("DO 0", cleanup)) == (("AtomicityError",), "", 0)


@on(*SQLITE)
def test_no_pragma_writes_after_sqlite_has_rolled_back(app):
    work = failing(
        "SELECT 1", "PRAGMA user_version = 7", lambda db: sql(db, "INSERT OR ROLLBACK INTO customer VALUES (1)")
    )
    assert app.send(BLOCK, work) == (("AtomicityError",), "", 0)
    assert next_user_reads(app, "PRAGMA user_version") == 0


@pytest.mark.parametrize(
    ("database", "statement", "expected"),
    [
        (MySQL, "/* restore */ SET unique_checks = 1;", True),
        (MySQL, "DO RELEASE_LOCK('from; a')", True),
        (MySQL, "SET STATEMENT max_statement_time = 1 FOR CALL settle()", False),
        (MySQL, "SET @a = 1; CALL settle()", False),
        (MySQL, "DROP TABLE work", False),
        (SQLite, "DETACH archive", True),
        (SQLite, "PRAGMA incremental_vacuum", False),
        (SQLite, "PRAGMA main.application_id = 1", False),
        (SQLServer, "SET IDENTITY_INSERT dbo.work OFF", True),
        (SQLServer, "SET LOCK_TIMEOUT -1;", True),
        (SQLServer, "DROP TABLE IF EXISTS #staged", True),
        (SQLServer, "SET NOCOUNT OFF EXEC settle", False),
        (SQLServer, "DROP TABLE #staged, work", False),
    ],
)
def test_what_counts_as_cleanup(database, statement, expected):
    assert database.syntax.is_cleanup(statement) is expected


@on("psycopg2", "pymysql", "aiomysql")
@each_form
def test_a_missing_parameter_keeps_the_connection(app, form):
    def misspell(db):
        db.connection().exec_driver_sql("INSERT INTO work VALUES (%(part)s)", {"prat": "x"})

    def recover(db):
        write(db)
        with suppress(KeyError), db.begin_nested():
            misspell(db)
        write(db, "b")

    before = pooled_driver(app)
    with pytest.raises(KeyError):
        app.deliver(form, misspell)
    assert app.stored() == NOTHING
    app.deliver(form, recover)
    assert (app.stored(), pooled_driver(app)) == (("ab", 1), before)


@on("pymysql")
@each_form
def test_the_pool_rolls_back_after_the_query_of_a_reset_listener(app, form):
    """Without that ROLLBACK, the next user would read from the listener's snapshot."""
    sa.event.listen(app.connect(), "reset", lambda driver, *_: driver.cursor().execute("SELECT count(*) FROM work"))
    app.deliver(form)
    app.tables.execute("INSERT INTO work VALUES ('b')")
    assert next_user_reads(app, "SELECT count(*) FROM work") == 2
