"""The documented limit: programs that would lose nothing, but that the hold rejects. Each stores nothing."""

import io
from contextlib import suppress

import pytest
import sqlalchemy as sa

from tests.runtime.claims.hold.application import driver_of, sql, write
from tests.runtime.claims.hold.drivers import MAIN_DRIVERS, MYSQL, POSTGRESQL, SQLITE, on
from tests.runtime.claims.hold.tables import NOTHING


@on(*MAIN_DRIVERS)
def test_commit_as_the_last_step_of_the_block(app):
    with pytest.raises(app.caller.AtomicityError, match="service_session"), app.begin() as db:
        assert app.claim(db)
        write(db)
        db.commit()
    assert app.stored() == NOTHING


@on(*MAIN_DRIVERS)
def test_rollback_in_the_block_before_an_error_response(app):
    def receive():
        with app.begin() as db:
            assert app.claim(db)
            db.rollback()
            return 503

    with pytest.raises(app.caller.AtomicityError):
        receive()
    assert app.stored() == NOTHING


@on(*POSTGRESQL)
def test_close_all(app):
    with pytest.raises(app.caller.AtomicityError), app.begin() as db:
        assert app.claim(db)
        write(db)
        sql(db, "CLOSE ALL")
    assert app.stored() == NOTHING


@on("psycopg2")
def test_copy_freeze(app):
    with pytest.raises(Exception, match="cannot perform COPY FREEZE"), app.begin() as db:
        assert app.claim(db)
        write(db)
        sql(db, "CREATE TEMP TABLE staged (id int) ON COMMIT DROP")
        driver_of(db).cursor().copy_expert("COPY staged FROM STDIN (FREEZE)", io.StringIO("1\n"))
    assert app.stored() == NOTHING


@on("psycopg")
def test_claim_undone_by_psycopgs_own_transaction_block(app):
    with pytest.raises(app.caller.AtomicityError), app.begin() as db:
        write(db, "b")
        with suppress(LookupError), driver_of(db).transaction():
            assert app.claim(db, "undone")
            raise LookupError
        assert app.claim(db)
        write(db, "a")
    assert app.stored() == NOTHING


@on("sqlite3")
def test_savepoint_on_sqlites_driver(app):
    with pytest.raises(Exception, match="cannot open savepoint"), app.begin() as db:
        assert app.claim(db)
        write(db)
        driver_of(db).execute("SAVEPOINT mine")
    assert app.stored() == NOTHING


def replace_first_marker(app):
    with app.begin() as db:
        assert app.claim(db, "old")
        sql(db, "DELETE FROM inbox")
        assert app.claim(db)
        write(db)


@on(*MYSQL)
def test_work_deletes_the_transactions_first_marker(app):
    with pytest.raises(app.caller.AtomicityError):
        replace_first_marker(app)
    assert app.stored() == NOTHING


@on(*POSTGRESQL, *SQLITE)
def test_other_databases_allow_that_deletion(app):
    replace_first_marker(app)
    assert app.stored() == ("a", 1)


@on(*MYSQL)
def test_work_selects_another_database(app):
    app.connect()
    with pytest.raises(app.caller.AtomicityError), app.begin() as db:
        assert app.claim(db)
        write(db)
        sql(db, "USE information_schema")
    assert app.stored() == NOTHING
    app.engine.dispose()


@on("psycopg")
def test_concurrent_index_on_any_table_waits_for_a_running_message(app):
    """The message itself is not affected."""
    with app.begin() as db, app.tables.engine.connect() as other:
        assert app.claim(db)
        write(db)
        other.execution_options(isolation_level="AUTOCOMMIT").exec_driver_sql("SET lock_timeout = 50")
        with pytest.raises(sa.exc.OperationalError, match="lock timeout"):
            other.exec_driver_sql("CREATE INDEX CONCURRENTLY ON scratch (id)")
        other.invalidate()
    assert app.stored() == ("a", 1)
