"""Work that ends its transaction early raises `AtomicityError` and stores nothing, except as `limits.py` lists."""

import pytest
import sqlalchemy as sa

from tests.runtime.claims.hold.application import (
    BATCH,
    BLOCK,
    CONSUME,
    EXPLICIT,
    GUARDED_FORMS,
    RETURNED,
    Result,
    fail,
    write,
)
from tests.runtime.claims.hold.drivers import EVERY_DRIVER, POSTGRESQL, on
from tests.runtime.claims.hold.limits import REJECTED, WITHOUT_A_BLOCK, guarded_result, listed_result
from tests.runtime.claims.hold.mistakes import caught, execute, mistakes_on, send_with_mistake

pytestmark = [pytest.mark.tier("local"), pytest.mark.filterwarnings("ignore:transaction already deassociated")]
# Without a block, nothing surrounds the work, so the error with which the database stops a commit reaches the caller.
DRIVERS_ERROR = {
    "psycopg": "UndefinedObject",
    "psycopg2": "UndefinedObject",
    "pg8000": "DatabaseError",
    "psycopg-async": "UndefinedObject",
    "asyncpg": "UndefinedObjectError",
    "sqlite3": "OperationalError",
    "aiosqlite": "OperationalError",
}
WRAPPED_ERROR = DRIVERS_ERROR | dict.fromkeys(set(POSTGRESQL) - {"pg8000"}, "ProgrammingError")
ERRORS_WITHOUT_A_BLOCK = {
    "driver's commit()": DRIVERS_ERROR,
    "executescript": DRIVERS_ERROR,
    "restart on the driver": DRIVERS_ERROR,
    "StaticPool, unused session commits": WRAPPED_ERROR,
}


def write_both(db):
    write(db, "a")
    write(db, "b")


@pytest.mark.parametrize(("name", "driver"), mistakes_on("psycopg", "asyncpg", "sqlite3", "asyncmy-on-mysql"))
def test_in_a_handler_and_in_a_block(app, name):
    results = {}
    for form in (CONSUME, BLOCK, BATCH):
        app.tables.clear()
        results[form] = send_with_mistake(app, form, name)
        if results[form] == REJECTED:
            app.check_redelivery(form)
    assert results == {form: guarded_result(app, form, name) for form in results}


@pytest.mark.parametrize(("name", "driver"), mistakes_on("psycopg2", "psycopg-async", "aiosqlite", "pymysql"))
def test_with_an_explicit_commit(app, name):
    expected = listed_result(WITHOUT_A_BLOCK, name, app.driver)
    if not expected:
        error = ERRORS_WITHOUT_A_BLOCK.get(name, {}).get(app.driver, "AtomicityError")
        expected = Result((error, error), "", 0)
    assert send_with_mistake(app, EXPLICIT, name) == expected


@on(*POSTGRESQL)
def test_commit_listener_catches_an_error_of_its_own_sql(app):
    """PostgreSQL would answer the COMMIT with a rollback, and without an error."""
    audit = caught(lambda connection: connection.exec_driver_sql("INSERT INTO customer VALUES (1)"))
    sa.event.listen(app.connect(), "commit", audit)
    results = {form: app.send(form, write_both, write_both) for form in (*GUARDED_FORMS, EXPLICIT)}
    sa.event.remove(app.engine, "commit", audit)
    assert results == dict.fromkeys(results, REJECTED)


@on(*EVERY_DRIVER)
def test_commit_listener_raises_once(app):
    """SQLAlchemy then sends no rollback."""
    app.connect()
    results = {}
    for form in (*GUARDED_FORMS, EXPLICIT):
        app.tables.clear()
        sa.event.listen(app.engine, "commit", lambda _: fail(), once=True)
        results[form] = app.send(form, write_both, write_both)
    assert results == dict.fromkeys(results, Result(("TimeoutError", RETURNED), "ab", 1))


@on(*EVERY_DRIVER)
@pytest.mark.parametrize("form", [BLOCK, CONSUME])
def test_helper_that_rolls_back_after_an_expected_error(app, form):
    def get_or_create(db):
        write(db, "a")
        try:
            execute("INSERT INTO customer VALUES (1)")(db)
        except sa.exc.IntegrityError:
            db.rollback()

    assert app.send(form, get_or_create, get_or_create) == REJECTED
