"""Correct work whose SQL, cursors or use of the driver the hold could disturb."""

import sqlite3

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import async_session
from sqlalchemy.orm import Session

from tests.runtime.claims.hold.application import BLOCK, CONSUME, GUARDED_FORMS, awaited, driver_of, sql, write
from tests.runtime.claims.hold.drivers import MAIN_DRIVERS, MYSQL, POSTGRESQL, SQLITE, on, on_async, on_sync
from tests.runtime.claims.hold.packages import package
from tests.runtime.claims.hold.tables import Customer

CUSTOMERS = sa.select(Customer.id).execution_options(yield_per=1)
each_form = pytest.mark.parametrize("form", [BLOCK, CONSUME])


def deliver_statements(app, form, *statements):
    def work(db):
        write(db)
        for statement in statements:
            sql(db, statement)

    app.deliver(form, work)


@on(*MAIN_DRIVERS)
@each_form
def test_raw_cursor_and_streamed_query(app, form):
    def work(db):
        db.connection().connection.cursor().execute("INSERT INTO work VALUES ('a')")
        assert list(db.scalars(CUSTOMERS)) == [1]

    app.deliver(form, work)
    assert app.stored() == ("a", 1)


@on_sync(*POSTGRESQL, *SQLITE)
def test_streamed_query_is_left_open(app):
    results = []

    def work(db):
        write(db)
        results.append(db.scalars(CUSTOMERS))
        assert next(results[0]) == 1

    app.deliver(BLOCK, work)
    assert app.stored() == ("a", 1)


@on_sync(*POSTGRESQL, *SQLITE)
def test_claims_inside_a_streamed_query(app):
    with app.begin() as db:
        for message in db.scalars(sa.text("SELECT 'x' UNION ALL SELECT 'y'"), execution_options={"yield_per": 1}):
            if app.claim(db, message):
                write(db, message)
    assert app.stored() == ("xy", 2)


@on_async(*POSTGRESQL, *SQLITE, *MYSQL)
def test_async_stream(app):
    async def read(session):
        return [number async for number in await session.stream_scalars(CUSTOMERS)]

    def work(db):
        write(db)
        assert awaited(read(async_session(db))) == [1]

    app.deliver(BLOCK, work)
    assert app.stored() == ("a", 1)


@on(*MAIN_DRIVERS)
@each_form
def test_temporary_table(app, form):
    app.connect()
    drop = "DROP TEMPORARY TABLE staged" if app.driver in MYSQL else "DROP TABLE staged"
    deliver_statements(app, form, "CREATE TEMPORARY TABLE staged (id INTEGER)", drop)
    assert app.stored() == ("a", 1)


@on(*POSTGRESQL)
@each_form
def test_constraints_ddl_and_quoted_keywords_on_postgresql(app, form):
    deliver_statements(app, form, "SET CONSTRAINTS ALL IMMEDIATE", "TRUNCATE scratch", r"SELECT E'it\'s; commit'")
    assert app.stored() == ("a", 1)


@on(*POSTGRESQL)
def test_discard_and_reset(app):
    deliver_statements(app, BLOCK, "DISCARD TEMP", "DISCARD PLANS", "RESET ALL")
    assert app.stored() == ("a", 1)


@on(*POSTGRESQL)
@each_form
def test_own_cursor_is_closed_by_name(app, form):
    deliver_statements(app, form, "DECLARE mine CURSOR FOR SELECT 1", "CLOSE mine")
    assert app.stored() == ("a", 1)


@on(*MYSQL)
@each_form
def test_keywords_in_a_string_with_a_backslash_and_in_a_comment(app, form):
    deliver_statements(app, form, r"SELECT 'it\'s done; commit it' # then; start again")
    assert app.stored() == ("a", 1)


@on("psycopg")
def test_commit_inside_the_applications_pipeline(app):
    with app.engine.connect() as connection, Session(connection) as db:
        assert app.claim(db)
        with driver_of(db).pipeline():
            db.connection().connection.cursor().execute("INSERT INTO work VALUES ('a')")
            db.commit()
    assert app.stored() == ("a", 1)


@on("asyncpg")
@each_form
def test_asyncpgs_own_transaction_block(app, form):
    async def copy(driver):
        async with driver.transaction():
            await driver.copy_records_to_table("work", records=[("a",)])

    app.deliver(form, lambda db: awaited(copy(driver_of(db))))
    assert app.stored() == ("a", 1)


@on("psycopg-async")
def test_sync_package_inside_run_sync(app):
    inbox = package(app.runtime, "caller")

    async def receive():
        async with app.sessions.begin() as session:
            await session.run_sync(lambda db: inbox.claim_credit(db, inbox.MessageKey(message_id="1")) and write(db))

    for _ in range(2):
        awaited(receive())
    assert app.stored() == ("a", 1)


@on("sqlite3")
def test_applications_authorizer_stays(app):
    def protect_customers(action, table, *_):
        return sqlite3.SQLITE_DENY if (action, table) == (sqlite3.SQLITE_DELETE, "customer") else sqlite3.SQLITE_OK

    sa.event.listen(app.connect(), "connect", lambda driver, _: driver.set_authorizer(protect_customers))
    app.deliver()
    with app.sessions() as db, pytest.raises(sa.exc.DatabaseError, match="not authorized"):
        sql(db, "DELETE FROM customer")
    assert app.stored() == ("a", 1)


@on("sqlite3")
def test_work_sets_an_authorizer_for_one_query(app):
    def work(db):
        write(db)
        driver_of(db).set_authorizer(lambda *_: sqlite3.SQLITE_OK)
        sql(db, "SELECT 1").all()
        driver_of(db).set_authorizer(None)

    app.deliver(BLOCK, work)
    assert app.stored() == ("a", 1)


@on("sqlite3", "aiosqlite")
@pytest.mark.parametrize("form", GUARDED_FORMS)
def test_the_sessions_info_has_only_the_applications_entries(app, form):
    seen = []

    def work(db):
        seen.append(dict(db.info))
        with app.service(db, form) as inner:
            write(inner)
            seen.append(list(inner.info))
        seen.append(dict(db.info))

    app.sessions.configure(info={"user": "ada"})
    app.deliver(form, work)
    assert seen == [{"user": "ada"}, ["user", "inboxgen_outer"], {"user": "ada"}]
