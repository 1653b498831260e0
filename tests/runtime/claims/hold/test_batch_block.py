"""Any rollback of the session inside a batch's block fails the block, because an undone item would keep its marker."""

from contextlib import suppress

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import Session

from tests.runtime.claims.hold.application import sql, write
from tests.runtime.claims.hold.drivers import MAIN_DRIVERS, on
from tests.runtime.claims.hold.tables import NOTHING, Customer, Part

pytestmark = on(*MAIN_DRIVERS, "pymssql")
MESSAGES = "12345"
FAILING = "3"


def insert_existing_customer(db):
    sql(db, "INSERT INTO customer VALUES (1)")


def deliver_batch(app, handle=write):
    with app.begin() as db, app.batch(db, MESSAGES) as new:
        for message in new:
            handle(db, message)


def roll_back(db, message):
    write(db, message)
    if message == MESSAGES[-1]:
        db.rollback()


def roll_back_and_continue(db, message):
    with suppress(sa.exc.SQLAlchemyError):
        try:
            write(db, message)
            if message == FAILING:
                insert_existing_customer(db)
        except sa.exc.SQLAlchemyError:
            db.rollback()


def undo_item_with_savepoint(db, message):
    with suppress(sa.exc.IntegrityError), db.begin_nested():
        write(db, message)
        if message == FAILING:
            insert_existing_customer(db)


def undo_item_after_a_failed_flush(db, message):
    with suppress(sa.exc.IntegrityError), db.begin_nested():
        write(db, message)
        if message == FAILING:
            db.add(Customer(id=1))


def roll_back_savepoint_by_hand(db, message):
    savepoint = db.begin_nested()
    write(db, message)
    if message == FAILING:
        savepoint.rollback()
    else:
        savepoint.commit()


@pytest.mark.parametrize(
    "handle",
    [
        roll_back,
        roll_back_and_continue,
        undo_item_with_savepoint,
        undo_item_after_a_failed_flush,
        roll_back_savepoint_by_hand,
    ],
)
def test_rollback_fails_the_block_and_the_redelivery_applies_every_item(app, handle):
    with pytest.raises(app.caller.AtomicityError):
        deliver_batch(app, handle)
    assert app.stored() == NOTHING
    deliver_batch(app)
    assert app.stored() == (MESSAGES, 5)


@pytest.mark.parametrize("handle", [roll_back, undo_item_with_savepoint])
def test_rollback_fails_the_block_without_begin(app, handle):
    with app.session() as db:
        with pytest.raises(app.caller.AtomicityError), app.batch(db, MESSAGES) as new:
            for message in new:
                handle(db, message)
        with suppress(app.caller.AtomicityError, sa.exc.PendingRollbackError):
            db.commit()
    assert app.stored() == NOTHING


def test_commit_between_items_fails_the_block(app):
    def handle(db, message):
        write(db, message)
        db.commit()

    with pytest.raises(app.caller.AtomicityError, match="service_session"):
        deliver_batch(app, handle)
    assert app.stored() == NOTHING


@pytest.mark.parametrize("owner", [lambda db: db, Session.connection], ids=["session", "connection"])
@pytest.mark.parametrize("is_inside", [True, False])
def test_unfinished_block_cannot_commit(app, owner, is_inside):
    with app.session() as db, pytest.raises(app.caller.AtomicityError, match=r"block|commit\(\) was called"):
        with suppress(LookupError), app.batch(db, "1"):
            write(db)
            if is_inside:
                owner(db).commit()
            raise LookupError
        owner(db).commit()
    assert app.stored() == NOTHING


def test_write_after_a_rollback_cannot_commit(app):
    with app.session() as db:
        with pytest.raises(app.caller.AtomicityError), app.batch(db, "1"):
            db.rollback()
            db.add(Part(part="a"))
        with pytest.raises(app.caller.AtomicityError):
            db.commit()
    assert app.stored() == NOTHING


def test_block_raises_a_refusal_that_was_caught(app):
    with app.session() as db, pytest.raises(app.caller.AtomicityError), app.batch(db, "1"):
        with suppress(app.caller.AtomicityError):
            db.commit()
        db.rollback()


def test_savepoint_that_succeeds_is_allowed(app):
    def handle(db, message):
        with db.begin_nested():
            write(db, message)

    deliver_batch(app, handle)
    assert app.stored() == (MESSAGES, 5)


def test_rollback_of_a_service_is_allowed(app):
    def handle(db, message):
        with app.service(db) as inner:
            try:
                insert_existing_customer(inner)
                inner.commit()
            except sa.exc.IntegrityError:
                inner.rollback()
        write(db, message)

    deliver_batch(app, handle)
    assert app.stored() == (MESSAGES, 5)


def test_savepoints_before_and_after_the_block_may_roll_back(app):
    with app.begin() as db:
        undo_item_with_savepoint(db, FAILING)
        with app.batch(db, MESSAGES) as new:
            for message in new:
                write(db, message)
        undo_item_with_savepoint(db, FAILING)
    assert app.stored() == (MESSAGES, 5)


def test_savepoint_around_the_block_undoes_its_markers_too(app):
    with app.begin() as db:
        write(db, "a")
        with suppress(LookupError), db.begin_nested(), app.batch(db, MESSAGES):
            write(db, "b")
            raise LookupError
    assert app.stored() == ("a", 0)


def test_rollback_and_raise_keeps_its_error(app):
    def handle(db, message):
        db.rollback()
        raise LookupError

    with pytest.raises(LookupError):
        deliver_batch(app, handle)
    assert app.stored() == NOTHING
