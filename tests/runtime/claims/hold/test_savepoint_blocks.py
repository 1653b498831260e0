"""A `with session.begin_nested():` around a claim ends normally only if it has kept the marker and the work."""

from contextlib import nullcontext, suppress

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import async_session

from tests.runtime.claims.hold.application import awaited, fail, write
from tests.runtime.claims.hold.drivers import MAIN_DRIVERS, MYSQL, on, on_async, on_sync
from tests.runtime.claims.hold.mistakes import commit_on_dbapi
from tests.runtime.claims.hold.requests import request
from tests.runtime.claims.hold.tables import NOTHING, Customer, Part

# SQLAlchemy warns when it discards what the work has added after a failed flush.
pytestmark = [pytest.mark.tier("local"), pytest.mark.filterwarnings("ignore:Session's state has been changed")]
with_or_without_begin = pytest.mark.parametrize("has_begin", [True, False], ids=["begin", "explicit commit"])


def add_existing_row(db):
    db.add(Customer(id=1))


def catch_flush_error(db):
    add_existing_row(db)
    with pytest.raises(sa.exc.IntegrityError):
        db.flush()


def run_loop(app, db, has_begin, mistake):
    """Run the manual's loop over three messages, of which the second makes a mistake. Return those that succeeded."""
    succeeded = []
    with db.begin() if has_begin else nullcontext():
        for message in "123":
            with suppress(Exception):
                with db.begin_nested():
                    assert app.claim(db, message)
                    write(db, message)
                    if message == "2":
                        mistake(db)
                succeeded.append(message)
    if not has_begin:
        db.commit()
    return succeeded


def add_after_flush_error(db):
    catch_flush_error(db)
    db.add(Part(part="x"))


def commit(db):
    db.commit()


def catch_commit(db):
    with suppress(Exception):
        db.commit()


@on(*MAIN_DRIVERS)
@with_or_without_begin
@pytest.mark.parametrize(
    "mistake", [catch_flush_error, add_after_flush_error, add_existing_row, commit, catch_commit, fail]
)
def test_mistake_fails_only_its_message(app, has_begin, mistake):
    with app.session() as db:
        assert run_loop(app, db, has_begin, mistake) == ["1", "3"]
    assert app.stored() == ("13", 2)


@on(*MAIN_DRIVERS)
@with_or_without_begin
@pytest.mark.parametrize("end", ["rollback", "close"])
def test_loop_cannot_commit_after_one_message_has_ended_the_transaction(app, has_begin, end):
    with app.session() as db:
        with pytest.raises(app.caller.AtomicityError if has_begin else sa.exc.PendingRollbackError):
            run_loop(app, db, has_begin, lambda db: getattr(db, end)())
        assert app.stored() == NOTHING
        db.rollback()
        assert run_loop(app, db, has_begin, write) == ["1", "2", "3"]
    assert app.stored() == ("123a", 3)


@on(*MAIN_DRIVERS)
@with_or_without_begin
def test_caught_flush_error_fails_an_outer_savepoint(app, has_begin):
    with app.session() as db:
        with db.begin() if has_begin else nullcontext():
            write(db, "b")
            with pytest.raises(sa.exc.IntegrityError), db.begin_nested():
                with db.begin_nested():
                    assert app.claim(db)
                    write(db)
                catch_flush_error(db)
        db.commit()
    assert app.stored() == ("b", 0)


@on(*MAIN_DRIVERS)
def test_object_that_is_added_after_a_flush_error_does_not_outlast_its_begin_block(app):
    with app.session() as db:
        with pytest.raises(sa.exc.IntegrityError), db.begin():
            assert app.claim(db)
            add_after_flush_error(db)
        db.commit()
    assert app.stored() == NOTHING


@on(*MAIN_DRIVERS)
def test_object_that_is_added_after_a_flush_error_does_not_outlast_its_handler(app):
    with request(app) as route:
        with pytest.raises(app.managed.AtomicityError):
            route.consume(add_after_flush_error)
        route.db.commit()
    assert app.stored() == NOTHING


@on_sync(*MAIN_DRIVERS)
def test_duplicate_in_a_session_that_joins_a_connection_with_a_savepoint(app):
    """sqlite3 sends no BEGIN before that savepoint, so its release commits."""
    for messages in ("1", "1", "12"):
        with (
            app.engine.begin() as connection,
            sa.orm.Session(connection, join_transaction_mode="create_savepoint") as db,
        ):
            for message in messages:
                if app.claim(db, message):
                    write(db, message)
                db.commit()
    assert app.stored() == ("12", 2)


@on(*MAIN_DRIVERS)
def test_savepoints_own_rollback_handles_a_flush_error(app):
    with app.begin() as db:
        for message in "123":
            with db.begin_nested() as savepoint:
                assert app.claim(db, message)
                write(db, message)
                if message == "2":
                    catch_flush_error(db)
                    savepoint.rollback()
    assert app.stored() == ("13", 2)


@on(*MAIN_DRIVERS)
def test_work_that_continues_after_a_flush_error_is_classified_by_that(app):
    with app.begin() as db:
        with pytest.raises(sa.exc.InvalidRequestError) as raised, db.begin_nested():
            assert app.claim(db)
            catch_flush_error(db)
            write(db)
        assert app.caller.classify(raised.value).name == "CONFLICT"
    assert app.stored() == NOTHING


class Base(sa.orm.DeclarativeBase):
    pass


class Order(Base):
    __tablename__ = "loop_order"
    id = sa.orm.mapped_column(sa.Integer, primary_key=True, autoincrement=False)
    paid = sa.orm.mapped_column(sa.Integer)


@on(*MAIN_DRIVERS)
def test_manuals_advice_keeps_an_undone_value_out_of_the_next_message(app):
    """After a failure, the loop expires its objects and locks them again. MySQL's snapshot is older than the lock."""
    Base.metadata.create_all(app.tables.engine)
    app.tables.execute("DELETE FROM loop_order", "INSERT INTO loop_order VALUES (1, 0)")
    with app.begin() as db:
        db.scalar(sa.select(Order.paid))
        app.tables.execute("UPDATE loop_order SET paid = 10")
        order = db.get_one(Order, 1, with_for_update=True)
        with pytest.raises(TimeoutError), db.begin_nested():
            assert app.claim(db, "payment")
            db.execute(sa.text("UPDATE loop_order SET paid = paid + 100"))
            db.refresh(order)
            fail()
        db.expire_all()
        db.refresh(order, with_for_update=True)
        with db.begin_nested():
            assert app.claim(db, "tip")
            order.paid += 5
    with app.tables.engine.connect() as connection:
        assert connection.scalar(sa.select(Order.paid)) == 15


@on(*MAIN_DRIVERS)
def test_work_can_end_with_its_savepoints_commit(app):
    with app.begin() as db, db.begin_nested() as savepoint:
        assert app.claim(db)
        write(db)
        savepoint.commit()
    assert app.stored() == ("a", 1)


@on(*MAIN_DRIVERS)
def test_marker_cannot_commit_if_the_work_fails_after_its_savepoints_commit(app):
    with pytest.raises(app.caller.AtomicityError, match="was called before"), app.begin() as db:
        with pytest.raises(TimeoutError), db.begin_nested() as savepoint:
            assert app.claim(db)
            savepoint.commit()
            fail()
        write(db, "b")
    assert app.stored() == NOTHING


@on_sync(*MAIN_DRIVERS)
@pytest.mark.parametrize("bind", ["engine", "connection"])
def test_loop_that_commits_each_message_continues_after_a_rollback(app, bind):
    with app.engine.connect() as connection, sa.orm.Session(connection if bind == "connection" else app.engine) as db:
        if bind == "engine":
            connection.close()  # The pool has only one.
        for message in "123":
            with suppress(TimeoutError):
                with db.begin_nested():
                    assert app.claim(db, message)
                    write(db, message)
                    if message == "2":
                        db.rollback()
                        fail()
                db.commit()
    assert app.stored() == ("13", 2)


@on(*MYSQL)
def test_escaped_marker_is_deleted_if_the_work_fails_before_an_explicit_commit(app):
    with app.session() as db:
        with pytest.raises(sa.exc.OperationalError, match="SAVEPOINT"), db.begin_nested():
            assert app.claim(db)
            write(db, "a")
            commit_on_dbapi(db)
            write(db, "b")
            fail()
        db.rollback()
    assert app.stored() == ("a", 0)


@on_async(*MAIN_DRIVERS)
@pytest.mark.parametrize(("end", "stored"), [("commit", ("a", 1)), ("rollback", NOTHING)])
@pytest.mark.parametrize("begin", ["begin", "begin_nested"])
def test_async_transaction_can_be_ended_by_its_own_method(app, begin, end, stored):
    async def deliver(session):
        transaction = getattr(session, begin)()
        async with transaction if begin == "begin_nested" else nullcontext(await transaction):
            assert await app.caller.claim_credit(session, app.key())
            await session.run_sync(write)
            await getattr(transaction, end)()
        await session.commit()

    with app.session() as db:
        awaited(deliver(async_session(db)))
    assert app.stored() == stored
