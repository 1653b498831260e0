"""`testing.simulate_commits` under a fixture that rolls back, in both transaction modes."""

import threading
from contextlib import closing, suppress
from typing import Annotated

import pytest
from fastapi import Depends, FastAPI
from fastapi.testclient import TestClient
from flask import Flask
from flask_sqlalchemy import SQLAlchemy
from sqlalchemy.orm import Session, sessionmaker
from sqlalchemy.util import greenlet_spawn

from tests.runtime.caller.application import Application, Rejected
from tests.runtime.caller.conftest import connect
from tests.runtime.caller.modes import Caller, Managed
from tests.runtime.caller.rollback_fixtures import entries, joined_session, rollback_fixture, simulate_commits

pytestmark = pytest.mark.filterwarnings("error::sqlalchemy.exc.SAWarning")
sync_only = pytest.mark.parametrize("app", ["sqlite3"], indirect=True)


def credit(mode, session):
    with mode.service_session(session) as service:
        mode.app.add(service, "effect")
        mode.send(service, "receipt")
        service.commit()
    assert mode.sent == []


def consume(mode, sessions):
    key = mode.package.MessageKey(message_id=mode.app.message)
    handled = mode.package.runtime.consume(sessions, "credit", key, None, lambda session, _: credit(mode, session))
    return handled.outcome.name == "PROCESSED"


def route(mode, session):
    """Read, as authentication would, and deliver. Managed mode uses sessions on an engine of their own."""
    entries(mode.app, session)
    if isinstance(mode, Managed):
        return mode.deliver(lambda own: credit(mode, own))
    with mode.app.block(session) as is_new:
        if is_new:
            credit(mode, session)
    session.commit()
    return is_new


def test_a_delivery_outlasts_the_session_of_its_request(app, mode):
    with rollback_fixture(mode) as connection:
        for is_new in (True, False):
            with joined_session(app, connection) as session:
                assert route(mode, session) is is_new
                app.insert(session, "never committed")
        assert entries(app, connection) == ["effect"]
    assert mode.sent == ["receipt"]


@pytest.mark.parametrize("app", ["sqlite3", "psycopg"], indirect=True)
def test_a_flask_route(app, mode):
    web = Flask(__name__)
    web.config.update(SQLALCHEMY_DATABASE_URI=app.url, TESTING=True)
    db = SQLAlchemy(web, session_options={"join_transaction_mode": "create_savepoint"})

    @web.post("/")
    def receive():
        return [consume(mode, db.session) if isinstance(mode, Managed) else route(mode, db.session())]

    with rollback_fixture(mode) as connection:
        with web.app_context():
            db.engines[None] = connection
        assert [web.test_client().post("/").json for _ in range(2)] == [[True], [False]]
        assert entries(app, connection) == ["effect"]
    assert mode.sent == ["receipt"]


@pytest.mark.parametrize("mode_class", [Managed, Caller])
@pytest.mark.parametrize("driver", ["sqlite3", "asyncpg"])
def test_a_fastapi_route_in_the_thread_of_the_client(driver, mode_class, observers, monkeypatch):
    app = Application(*connect(driver, observers, monkeypatch))
    mode = mode_class(app)
    web = FastAPI()
    test_thread = threading.current_thread()

    def get_connection():
        return connection

    @web.post("/sync")
    def receive(bind: Annotated[object, Depends(get_connection)]):
        assert threading.current_thread() is not test_thread
        with joined_session(app, bind) as session:
            return route(mode, session)

    @web.post("/async")
    async def receive_async(bind: Annotated[object, Depends(get_connection)]):
        return await greenlet_spawn(receive, bind)

    def call(function, *arguments):
        return client.portal.call(greenlet_spawn, function, *arguments) if app.is_async else function(*arguments)

    with TestClient(web) as client:
        fixture = rollback_fixture(mode)
        connection = call(fixture.__enter__)
        try:
            assert [client.post("/async" if app.is_async else "/sync").json() for _ in range(2)] == [True, False]
            assert call(entries, app, connection) == ["effect"]
        finally:
            call(fixture.__exit__, None, None, None)
    assert mode.sent == ["receipt"]


@sync_only
@pytest.mark.parametrize("join", ["conditional_savepoint", "rollback_only", "create_savepoint"])
@pytest.mark.combine("mode", "join")
def test_callbacks_follow_the_session_and_may_read_through_it(app, mode, join):
    with rollback_fixture(mode) as connection, joined_session(app, connection, join) as session:
        app.insert(session, "effect")
        mode.after_commit(session, lambda: mode.sent.extend(entries(app, session)))
        with suppress(Rejected), session.begin_nested():
            mode.send(session, "in a failed savepoint")
            raise Rejected
        assert mode.sent == []
        session.commit()
        mode.send(session, "rolled back")
        session.rollback()
        session.commit()
        assert entries(app, session) == mode.sent == ["effect"]


@sync_only
def test_a_delivery_does_not_keep_writes_that_the_route_rolls_back(app):
    mode = Managed(app)
    with rollback_fixture(mode) as connection:
        with joined_session(app, connection) as session:
            app.insert(session, "never committed")
            assert route(mode, session)
        assert "never committed" not in entries(app, connection)


@sync_only
def test_a_factory_may_be_a_context_manager_but_must_not_return_a_busy_session(app):
    mode = Managed(app)
    with rollback_fixture(mode) as connection, joined_session(app, connection) as session:
        app.insert(session, "fixture")
        with pytest.raises(mode.package.AtomicityError, match="returns a new session"):
            consume(mode, lambda: session)
        assert consume(mode, lambda: closing(Session(app.observer)))
        assert sorted(entries(app, session)) == ["effect", "fixture"]


@sync_only
def test_it_nests_and_ends_and_the_errors_name_it(app):
    mode = Managed(app)
    with app.observer.connect() as connection, joined_session(app, connection) as session:
        with simulate_commits(mode, connection):
            with simulate_commits(mode, connection):
                assert consume(mode, sessionmaker(connection))
            assert not consume(mode, sessionmaker(connection))
            mode.send(session, "after the inner one")
            session.commit()
        for attempt in (lambda: mode.send(session, "late"), lambda: consume(mode, sessionmaker(connection))):
            with pytest.raises(mode.package.AtomicityError, match=r"testing\.simulate_commits"):
                attempt()
    assert mode.sent == ["receipt", "after the inner one"]
    assert app.committed() == set()


@sync_only
def test_an_engine_is_rejected(app, mode):
    with pytest.raises(TypeError, match="of type Connection, got Engine"), simulate_commits(mode, app.observer):
        pass


@sync_only
def test_a_savepoint_for_each_test_undoes_its_deliveries(app, mode):
    with rollback_fixture(mode) as connection:
        for _ in ("first test", "second test"):
            savepoint = connection.begin_nested()
            with joined_session(app, connection) as session:
                assert route(mode, session)
            savepoint.rollback()
            mode.sent.clear()
