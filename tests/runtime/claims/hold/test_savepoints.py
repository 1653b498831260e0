"""Correct programs with savepoints. A rollback to one that precedes the claim also removes the hold."""

from contextlib import suppress

import pytest
import sqlalchemy as sa

from tests.runtime.claims.hold.application import BLOCK, CONSUME, sql, write
from tests.runtime.claims.hold.drivers import MAIN_DRIVERS, MYSQL, POSTGRESQL, SQLITE, on
from tests.runtime.claims.hold.mistakes import commit_on_driver
from tests.runtime.claims.hold.services import write_after_optional_insert
from tests.runtime.claims.hold.tables import NOTHING


@on(*MAIN_DRIVERS)
@pytest.mark.parametrize("form", [BLOCK, CONSUME])
def test_savepoint_around_an_error(app, form):
    for _ in range(2):
        app.deliver(form, write_after_optional_insert)
    assert app.stored() == ("a", 1)


@on(*MAIN_DRIVERS)
def test_connections_savepoint_around_an_error(app):
    def work(db):
        write(db)
        with suppress(sa.exc.IntegrityError), db.connection().begin_nested():
            sql(db, "INSERT INTO customer VALUES (1)")

    app.deliver(BLOCK, work)
    assert app.stored() == ("a", 1)


@on(*MAIN_DRIVERS)
def test_each_claim_in_its_own_savepoint(app):
    for _ in range(2):
        with app.session() as db:
            for message in "12345":
                with suppress(LookupError), db.begin_nested():
                    if app.claim(db, message):
                        write(db, message)
                        if message in "135":
                            raise LookupError
            db.commit()
    assert app.stored() == ("24", 2)


@on(*MAIN_DRIVERS)
def test_block_whose_only_claim_is_undone(app):
    with app.begin() as db:
        with suppress(LookupError), db.begin_nested():
            with db.begin_nested():
                assert app.claim(db)
            raise LookupError
        write(db, "b")
    assert app.stored() == ("b", 0)


def undo_with_session(app, db):
    with suppress(LookupError), db.begin_nested():
        assert app.claim(db, "undone")
        raise LookupError


def undo_with_connection(app, db):
    with suppress(LookupError), db.connection().begin_nested():
        assert app.claim(db, "undone")
        raise LookupError


def undo_with_sql(app, db):
    sql(db, "SAVEPOINT mine")
    assert app.claim(db, "undone")
    sql(db, "ROLLBACK TO SAVEPOINT mine")


each_way_to_undo = pytest.mark.parametrize("undo_a_claim", [undo_with_session, undo_with_connection, undo_with_sql])


@on(*MAIN_DRIVERS)
@each_way_to_undo
def test_claim_after_an_undone_one(app, undo_a_claim):
    with app.begin() as db:
        write(db, "b")
        undo_a_claim(app, db)
        assert app.claim(db)
        write(db, "a")
    assert app.stored() == ("ab", 1)


@on(*POSTGRESQL, *SQLITE)
@each_way_to_undo
def test_claim_after_an_undone_one_is_held_too(app, undo_a_claim):
    with pytest.raises(app.caller.AtomicityError), app.begin() as db:
        write(db, "b")
        undo_a_claim(app, db)
        assert app.claim(db)
        commit_on_driver(db)
    assert app.stored() == NOTHING


@on(*MAIN_DRIVERS)
def test_undone_claim_when_a_listener_adds_comments_to_statements(app):
    @sa.event.listens_for(app.connect(), "before_cursor_execute", retval=True, named=True)
    def comment(statement, parameters, **_):
        return f"/* route */ {statement} /* trace */", parameters

    with app.begin() as db:
        write(db)
        undo_with_session(app, db)
        assert app.claim(db)
    assert app.stored() == ("a", 1)


@on(*MYSQL, *POSTGRESQL)
def test_savepoint_that_precedes_the_claim_is_released(app):
    with app.begin() as db:
        sql(db, "SAVEPOINT mine")
        assert app.claim(db)
        write(db)
        sql(db, "RELEASE SAVEPOINT mine")
    assert app.stored() == ("a", 1)
