"""Correct ways to begin and end a message's transaction. A program that runs twice gets a redelivery."""

import gc
import weakref
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import Session, scoped_session, sessionmaker

from tests.runtime.claims.hold.application import BLOCK, CONSUME, EXPLICIT, GUARDED_FORMS, write
from tests.runtime.claims.hold.drivers import (
    EVERY_DRIVER,
    MAIN_DRIVERS,
    MYSQL,
    POSTGRESQL,
    SQL_SERVER_DRIVERS,
    on,
    on_sync,
)
from tests.runtime.claims.hold.services import pay
from tests.runtime.claims.hold.tables import NOTHING, Customer, Part


@on(*EVERY_DRIVER, *SQL_SERVER_DRIVERS)
def test_each_form_applies_a_message_once(app):
    for form in (*GUARDED_FORMS, EXPLICIT):
        app.tables.clear()
        for _ in range(2):
            app.deliver(form)
        assert app.stored() == ("a", 1), form


@on(*MAIN_DRIVERS)
def test_return_inside_the_block(app):
    def receive():
        with app.begin() as db:
            if not app.claim(db):
                return "duplicate"
            write(db)
            return "new"

    assert [receive(), receive()] == ["new", "duplicate"]
    assert app.stored() == ("a", 1)


@on(*MAIN_DRIVERS)
def test_query_before_the_claim(app):
    for _ in range(2):
        with app.begin() as db:
            db.get(Customer, 1)
            if app.claim(db):
                write(db)
    assert app.stored() == ("a", 1)


@on(*MAIN_DRIVERS)
def test_explicit_commit_with_an_earlier_write_and_a_service(app):
    for _ in range(2):
        with app.session() as db:
            write(db, "b")
            if app.claim(db):
                with app.service(db) as inner:
                    pay(inner)
            db.commit()
    assert app.stored() == ("abb", 1)


@on(*MAIN_DRIVERS)
def test_begin_without_a_with_statement(app):
    for _ in range(2):
        with app.session() as db:
            db.begin()
            if app.claim(db):
                write(db)
            db.commit()
    assert app.stored() == ("a", 1)


@on(*MAIN_DRIVERS)
def test_explicit_rollback_and_retry(app):
    with app.session() as db:
        assert app.claim(db)
        db.rollback()
        assert app.claim(db)
        write(db)
        db.commit()
    assert app.stored() == ("a", 1)


@on(*EVERY_DRIVER)
def test_session_is_reusable_after_giving_up(app):
    with app.session() as db:
        for part, give_up in (("r", db.rollback), ("c", db.close)):
            assert app.claim(db)
            db.add(Part(part="a"))
            give_up()
            write(db, part)
            db.commit()
    assert app.stored() == ("cr", 0)


@on(*MAIN_DRIVERS)
@pytest.mark.parametrize("form", [BLOCK, CONSUME])
def test_service_that_commits_and_rolls_back(app, form):
    def work(db):
        with app.service(db, form) as inner:
            pay(inner)

    for _ in range(2):
        app.deliver(form, work)
    assert app.stored() == ("a", 1)


@on_sync(*MAIN_DRIVERS)
def test_handler_with_a_scoped_service(app):
    scoped = scoped_session(app.sessions)

    def work(db):
        with app.managed.service_session(db, scoped):
            pay(scoped)

    for _ in range(2):
        app.deliver(CONSUME, work, sessions=scoped)
    assert app.stored() == ("a", 1)


@on_sync(*MAIN_DRIVERS)
def test_several_blocks_in_one_session(app):
    with app.sessions() as db:
        for message in "1212":
            with db.begin():
                if app.claim(db, message):
                    write(db, message)
    assert app.stored() == ("12", 2)


@on_sync(*MAIN_DRIVERS)
def test_failure_is_recorded_after_the_block(app):
    with app.sessions() as db:
        try:
            with db.begin():
                app.claim(db)
                raise LookupError
        except LookupError:
            write(db, "f")
            db.commit()
    assert app.stored() == ("f", 0)


@on(*MAIN_DRIVERS)
def test_rollback_and_raise_keeps_its_error(app):
    with pytest.raises(sa.exc.IntegrityError), app.begin() as db:
        app.claim(db)
        try:
            db.add(Customer(id=1))
            db.flush()
        except Exception:
            db.rollback()
            raise
    assert app.stored() == NOTHING


@on(*MAIN_DRIVERS)
def test_rollback_for_a_duplicate(app):
    app.deliver()
    with app.begin() as db:
        assert not app.claim(db)
        db.rollback()
    assert app.stored() == ("a", 1)


@on(*MAIN_DRIVERS)
def test_batch_with_a_copy(app):
    for _ in range(2):
        with app.begin() as db, app.batch(db, "121") as new:
            for message in new:
                write(db, message)
    assert app.stored() == ("12", 2)


@on(*MAIN_DRIVERS)
def test_many_messages_with_failures(app):
    """A driver prepares a statement that it has sent several times, and may discard it at a rollback."""
    for number in range(12):
        app.deliver(message=str(number))
        if number == 6:
            app.fail_once()
    assert app.stored() == (12 * "a", 12)


@on_sync(*POSTGRESQL)
def test_concurrent_copies(app):
    app.connect(pool_size=4)
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(app.deliver, 4 * [BLOCK]))
    assert app.stored() == ("a", 1)


@on_sync(*MAIN_DRIVERS)
def test_transaction_begun_on_the_engine(app):
    for _ in range(2):
        with app.engine.begin() as connection:
            db = Session(connection)
            if app.claim(db):
                write(db)
            db.commit()
    assert app.stored() == ("a", 1)


@on_sync(*MAIN_DRIVERS)
def test_two_sessions_in_an_engines_block(app):
    with app.engine.begin() as connection:
        with Session(connection) as db, db.begin():
            assert app.claim(db)
        with Session(connection) as db, db.begin():
            write(db)
    assert app.stored() == ("a", 1)


@on_sync(*MAIN_DRIVERS)
def test_one_connection_for_every_message(app):
    with app.engine.connect() as connection:
        sessions = sessionmaker(connection)
        with pytest.raises(ZeroDivisionError):
            app.deliver(BLOCK, lambda db: 1 / 0, sessions=sessions)
        write(connection, "b")
        connection.commit()
        for form, message in ((BLOCK, "1"), (BLOCK, "1"), (CONSUME, "2")):
            app.deliver(form, write, message, sessions)
    assert app.stored() == ("aab", 2)


@on_sync(*MAIN_DRIVERS)
def test_block_in_an_exit_stack(app):
    with ExitStack() as stack:
        db = stack.enter_context(app.sessions.begin())
        assert app.claim(db)
        write(db)
    assert app.stored() == ("a", 1)


@on_sync(*MAIN_DRIVERS)
def test_block_in_a_generator(app):
    def dependency():
        with app.sessions.begin() as db:
            yield db

    for db in dependency():
        assert app.claim(db)
        write(db)
    assert app.stored() == ("a", 1)


@on_sync(*MAIN_DRIVERS)
def test_failed_session_is_freed_without_the_garbage_collector(app):
    gc.disable()
    try:
        with suppress(LookupError), app.sessions() as db, db.begin():
            app.claim(db)
            raise LookupError
        session = weakref.ref(db)
        del db
        assert session() is None
    finally:
        gc.enable()


@on("pymysql")
def test_isolation_level_for_one_transaction(app):
    with app.sessions() as db:
        db.connection(execution_options={"isolation_level": "READ COMMITTED"})
        assert app.claim(db)
        write(db)
        db.commit()
    assert app.stored() == ("a", 1)


@on(*MYSQL, *POSTGRESQL)
def test_serializable_engine(app):
    app.connect(isolation_level="SERIALIZABLE")
    for form in (BLOCK, CONSUME):
        app.deliver(form, write, form)
    assert app.stored() == ("aa", 2)


@on("sqlite3")
def test_sqlalchemys_recipe_for_begin_immediate(app):
    engine = app.connect()
    sa.event.listen(engine, "connect", lambda driver, _: setattr(driver, "isolation_level", None))
    sa.event.listen(engine, "begin", lambda connection: connection.exec_driver_sql("BEGIN IMMEDIATE"))
    app.fail_once()
    app.deliver()
    assert app.stored() == ("a", 1)
