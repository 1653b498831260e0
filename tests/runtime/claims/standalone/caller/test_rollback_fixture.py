"""`consume_*` under a fixture that rolls back, with and without the runtime."""

from contextlib import suppress

import pytest
from flask import Flask
from flask_sqlalchemy import SQLAlchemy
from sqlalchemy import exc
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine, async_sessionmaker
from sqlalchemy.orm import scoped_session, sessionmaker
from sqlalchemy.util import greenlet_spawn

from tests.runtime.caller.application import Rejected
from tests.runtime.caller.conftest import on
from tests.runtime.caller.modes import Managed
from tests.runtime.caller.rollback_fixtures import entries, rollback_fixture, simulate_commits
from tests.runtime.claims.standalone.specs import ALL_EXTRAS
from tests.support.generated import consume

pytestmark = pytest.mark.filterwarnings("error::sqlalchemy.exc.SAWarning")
sync_only = pytest.mark.parametrize("app", ["sqlite3"], indirect=True)


@pytest.fixture
def extras():
    return ALL_EXTRAS


@pytest.fixture
def mode(app, runtime):
    return Managed(app, f"runtime: {runtime}\n")


def sessions_on(app, connection):
    if app.is_async:
        return async_sessionmaker(AsyncConnection(AsyncEngine(connection.engine), connection))
    return sessionmaker(connection)


def deliver(mode, sessions, fault=None):
    app = mode.app

    def handle(session):
        with mode.service_session(session) as inner:
            app.add(inner, "effect")
            inner.commit()
        with session.begin_nested():
            app.add(session, "nested")
        if fault:
            fault(app, session)

    def handler(session, _):
        return greenlet_spawn(handle, session.sync_session) if app.is_async else handle(session)

    key = mode.package.MessageKey(message_id=app.message)
    return app.awaited(consume(mode.package, sessions, "credit", key, None, handler)).outcome.name


def fail(app, session):
    raise Rejected


def commit(app, session):
    session.commit()


def roll_back(app, session):
    session.rollback()


def swallow_an_error(app, session):
    with suppress(exc.IntegrityError):
        app.insert(session, "effect")


def test_deliveries_are_undone_by_the_fixture(app, mode):
    with rollback_fixture(mode) as connection:
        assert [deliver(mode, sessions_on(app, connection)) for _ in range(2)] == ["PROCESSED", "DUPLICATE"]
        assert sorted(entries(app, connection)) == ["effect", "nested"]


@on("sqlite", "postgresql")
@pytest.mark.parametrize("fault", [fail, commit, roll_back, swallow_an_error])
def test_a_failed_delivery_undoes_only_its_own_work(app, mode, fault):
    with rollback_fixture(mode) as connection:
        app.insert(connection, "fixture")
        expected = Rejected if fault is fail else mode.package.AtomicityError
        with pytest.raises(expected, match="service_session" if fault is commit else None):
            deliver(mode, sessions_on(app, connection), fault)
        assert entries(app, connection) == ["fixture"]
        assert deliver(mode, sessions_on(app, connection)) == "PROCESSED"


@on("sqlite")
def test_it_nests_and_ends_and_the_error_names_it(app, mode):
    with app.session() as unused, unused.bind.connect() as connection:
        sessions = sessions_on(app, connection)
        with simulate_commits(mode, connection):
            with simulate_commits(mode, connection):
                assert deliver(mode, sessions) == "PROCESSED"
            assert deliver(mode, sessions) == "DUPLICATE"
        with pytest.raises(mode.package.AtomicityError, match=r"testing\.simulate_commits"):
            deliver(mode, sessions)
    assert app.committed() == set()


@sync_only
def test_an_engine_is_rejected(app, mode):
    with pytest.raises(TypeError, match="of type Connection, got Engine"), simulate_commits(mode, app.observer):
        pass


@sync_only
def test_a_scoped_session_can_commit_after_a_delivery(app, mode):
    with rollback_fixture(mode) as connection:
        scoped = scoped_session(sessionmaker(connection))
        session = scoped()
        assert deliver(mode, scoped) == "PROCESSED"
        app.add(session, "later")
        session.commit()
        assert "later" in entries(app, connection)


@pytest.mark.parametrize("app", ["sqlite3", "psycopg"], indirect=True)
def test_a_flask_route(app, mode):
    web = Flask(__name__)
    web.config.update(SQLALCHEMY_DATABASE_URI=app.url, TESTING=True)
    db = SQLAlchemy(web)
    web.post("/")(lambda: deliver(mode, db.session))
    with rollback_fixture(mode) as connection:
        with web.app_context():
            db.engines[None] = connection
        assert [web.test_client().post("/").text for _ in range(2)] == ["PROCESSED", "DUPLICATE"]


@sync_only
@pytest.mark.parametrize("runtime", ["none"])
def test_the_error_for_a_factorys_session_that_has_read_says_how_to_continue(app, mode):
    scoped = scoped_session(sessionmaker(app.observer))
    entries(app, scoped)
    with pytest.raises(mode.package.AtomicityError, match="pass the session itself"):
        deliver(mode, lambda: scoped())
    assert deliver(mode, scoped) == "PROCESSED"
