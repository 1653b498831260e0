"""A commit that can be stopped raises an error that says what to write instead."""

from contextlib import suppress

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import async_session

from tests.runtime.claims.hold.application import BLOCK, CONSUME, GUARDED_FORMS, awaited, sql, write
from tests.runtime.claims.hold.drivers import EVERY_DRIVER, MAIN_DRIVERS, POSTGRESQL, SQL_SERVER_DRIVERS, SQLITE, on
from tests.runtime.claims.hold.limits import REPEATS_WORK, listed_result
from tests.runtime.claims.hold.mistakes import COMMITS, commit_on_driver
from tests.runtime.claims.hold.tables import NOTHING

pytestmark = pytest.mark.tier("local")

STOPPED = [
    (name, driver)
    for name, mistake in COMMITS.items()
    for driver in mistake.drivers
    if not listed_result(REPEATS_WORK, name, driver) and not mistake.shares_connection
]
STOPPED += [
    (name, driver)
    for name in ("session.commit()", "connection.commit()", "pool's commit()", "COMMIT")
    for driver in SQL_SERVER_DRIVERS
]
# For these, the advice is to move the statement. A service's session cannot run them either.
IMPLICIT_COMMITS = ("TRUNCATE", "ANALYZE TABLE", "SET autocommit")


@pytest.mark.parametrize(("name", "driver"), [case for case in STOPPED if case[0] not in IMPLICIT_COMMITS])
def test_error_names_service_session(app, name):
    for form in GUARDED_FORMS:
        inbox = app.package_of(form)
        with pytest.raises(inbox.AtomicityError, match="service_session") as raised:
            app.deliver(form, COMMITS[name].work(is_first=False))
        assert inbox.classify(raised.value).name == "OTHER"
        assert app.stored() == NOTHING


@on(*EVERY_DRIVER, *SQL_SERVER_DRIVERS)
@pytest.mark.parametrize("form", [BLOCK, CONSUME])
def test_session_commit_raises_at_the_call_and_again_if_the_work_catches_that(app, form):
    error = app.package_of(form).AtomicityError

    def work(db):
        write(db)
        with pytest.raises(error, match="service_session"):
            awaited((async_session(db) or db).commit())

    with pytest.raises(error):
        app.deliver(form, work)
    assert app.stored() == NOTHING
    app.check_redelivery(form)


@on(*MAIN_DRIVERS)
@pytest.mark.parametrize("form", GUARDED_FORMS)
def test_a_listener_of_the_claim_cannot_commit_the_marker(app, form):
    def commit_each_insert(connection, statement, *_):
        if getattr(statement, "is_insert", False):
            connection.commit()

    sa.event.listen(app.connect(), "after_execute", commit_each_insert)
    with pytest.raises(app.package_of(form).AtomicityError):
        app.deliver(form)
    assert app.stored() == NOTHING
    sa.event.remove(app.engine, "after_execute", commit_each_insert)
    app.deliver(form)
    assert app.stored() == ("a", 1)


@on(*POSTGRESQL, *SQLITE)
@pytest.mark.parametrize("name", ["session.commit()", "connection.commit()", "COMMIT"])
def test_a_listener_cannot_commit_in_the_middle_of_a_claim(app, name):
    def commit(statement, **_):
        if statement.startswith("INSERT"):
            COMMITS[name].make(db)

    sa.event.listen(app.connect(), "after_cursor_execute", commit, named=True)
    with app.session() as db, pytest.raises(app.caller.AtomicityError, match="before the message's work"):
        app.claim(db)
    assert app.stored() == NOTHING
    sa.event.remove(app.engine, "after_cursor_execute", commit)


@on(*POSTGRESQL, *SQLITE)
@pytest.mark.parametrize("form", [BLOCK, CONSUME])
def test_driver_commit_raises_the_drivers_error_at_the_call(app, form):
    errors = []

    def work(db):
        write(db)
        try:
            commit_on_driver(db)
        except Exception as error:
            errors.append(error)
            raise

    with pytest.raises(app.package_of(form).AtomicityError, match="service_session"):
        app.deliver(form, work)
    (error,) = errors
    assert type(error).__module__.partition(".")[0] == app.driver.removesuffix("-async").replace("aiosqlite", "sqlite3")
    assert app.stored() == NOTHING


@on(*POSTGRESQL)
@pytest.mark.parametrize("writes_again", [False, True])
def test_caught_driver_commit_fails_the_delivery_on_postgresql(app, writes_again):
    """The failed COMMIT has rolled back the marker and the first write."""

    def work(db):
        write(db, "a")
        with suppress(Exception):
            commit_on_driver(db)
        if writes_again:
            write(db, "b")

    for form in GUARDED_FORMS:
        with pytest.raises(app.package_of(form).AtomicityError):
            app.deliver(form, work)
        assert app.stored() == NOTHING


@on(*SQLITE)
def test_caught_driver_commit_has_no_effect_on_sqlite(app):
    """SQLite refuses that COMMIT, and keeps the transaction."""

    def work(db):
        write(db, "a")
        with suppress(Exception):
            commit_on_driver(db)
        assert app.stored() == NOTHING
        write(db, "b")

    for form in GUARDED_FORMS:
        app.tables.clear()
        app.deliver(form, work)
        assert app.stored() == ("ab", 1)


@on(*EVERY_DRIVER, *SQL_SERVER_DRIVERS)
def test_the_same_code_works_in_service_session(app):
    for form in GUARDED_FORMS:

        def work(db, form=form):
            with app.service(db, form) as inner:
                COMMITS["session.commit()"].work(is_first=False)(inner)
            assert app.stored() == NOTHING

        app.tables.clear()
        app.deliver(form, work)
        assert app.stored() == ("ab", 1)


@on(*SQLITE)
@pytest.mark.parametrize("form", [BLOCK, CONSUME])
@pytest.mark.parametrize("statement", ["CREATE TABLE work (part TEXT)", "WITH a AS (SELECT 1) SELECT b FROM a"])
def test_sqlite_refuses_a_driver_commit_after_a_failed_statement(app, form, statement):
    """The hold's unfinished statement makes way for these, and must return even if they fail."""

    def work(db):
        with pytest.raises(sa.exc.OperationalError):
            sql(db, statement)
        commit_on_driver(db)

    with pytest.raises(app.package_of(form).AtomicityError):
        app.deliver(form, work)
    assert app.stored() == NOTHING
    app.deliver(form)
    assert app.stored() == ("a", 1)
