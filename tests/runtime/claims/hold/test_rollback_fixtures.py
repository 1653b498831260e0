"""An application's tests, which run each delivery inside a transaction that they roll back."""

from contextlib import suppress
from importlib import import_module

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import Session, sessionmaker

from tests.runtime.claims.hold.application import BLOCK, CONSUME, write
from tests.runtime.claims.hold.drivers import MAIN_DRIVERS, on_sync
from tests.runtime.claims.hold.services import pay, write_after_optional_insert
from tests.runtime.claims.hold.tables import NOTHING

pytestmark = on_sync(*MAIN_DRIVERS)


def count(connection, table):
    return connection.scalar(sa.text(f"SELECT count(*) FROM {table}"))


def test_simulated_commits(app):
    def pay_in_service(db):
        with app.caller.service_session(db, sessions) as inner:
            pay(inner)

    with app.engine.connect() as connection, connection.begin() as outer:
        with import_module(f"{app.managed.__name__}.testing").simulate_commits(connection):
            sessions = sessionmaker(connection, join_transaction_mode="create_savepoint")
            with pytest.raises(app.managed.AtomicityError):
                app.deliver(CONSUME, Session.commit, "2", sessions)
            results = [app.deliver(CONSUME, write_after_optional_insert, "2", sessions) for _ in range(2)]
            assert [result.outcome.name for result in results] == ["PROCESSED", "DUPLICATE"]
            for _ in range(2):
                app.deliver(BLOCK, pay_in_service, "1", sessions)
            assert count(connection, "work") == 2
        outer.rollback()
    assert app.stored() == NOTHING


def test_sessions_join_without_savepoints(app):
    with app.engine.connect() as connection, connection.begin() as outer:
        for _ in range(2):
            app.deliver(sessions=sessionmaker(connection))
        assert count(connection, "work") == 1
        outer.rollback()
    assert app.stored() == NOTHING


def test_explicit_commits_and_rollbacks_of_savepoints(app):
    with app.engine.connect() as connection, connection.begin() as outer:
        write(connection, "b")
        with Session(connection, join_transaction_mode="create_savepoint") as db:
            for message, end in (("1", db.commit), ("2", db.rollback), ("2", db.commit)):
                assert app.claim(db, message)
                end()
        assert count(connection, "inbox") == 2
        outer.rollback()
    assert app.stored() == NOTHING


def test_listener_restarts_a_savepoint(app):
    """This is the recipe of SQLAlchemy 1.4, which many test suites still have."""
    with app.engine.connect() as connection, connection.begin() as outer:
        write(connection, "b")
        savepoint = connection.begin_nested()
        with Session(connection) as db:

            @sa.event.listens_for(db, "after_transaction_end")
            def restart(*_):
                nonlocal savepoint
                if not savepoint.is_active:
                    savepoint = connection.begin_nested()

            for message in "112":
                with suppress(LookupError), db.begin():
                    if app.claim(db, message) and message == "2":
                        raise LookupError
            assert count(connection, "inbox") == 1
        outer.rollback()
    assert app.stored() == NOTHING


def test_commit_is_replaced_with_flush(app):
    with app.sessions() as db:
        db.commit = db.flush
        assert app.claim(db)
        write(db)
        db.commit()
        db.rollback()
    assert app.stored() == NOTHING
