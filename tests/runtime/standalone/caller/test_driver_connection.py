"""A transaction that ends where SQLAlchemy does not see it, on every driver."""

from contextlib import suppress

import pytest
import sqlalchemy as sa
from sqlalchemy import exc
from sqlalchemy.util import await_only

from tests.runtime.caller.conftest import ALL_DRIVERS, on
from tests.runtime.caller.modes import Managed
from tests.runtime.standalone.specs import ALL_EXTRAS

ON_SERVERS = [name for name, (database, _, _) in ALL_DRIVERS.items() if database != "sqlite"]


@pytest.fixture
def runtime():
    return "none"


@pytest.fixture
def managed(app, settings):
    return Managed(app, settings)


def end_connection(app, session):
    """Have the server close the session's connection."""
    is_postgresql = app.database == "postgresql"
    own_id = session.scalar(sa.text("SELECT pg_backend_pid()" if is_postgresql else "SELECT CONNECTION_ID()"))
    with app.observer.connect() as other:
        other.exec_driver_sql(f"SELECT pg_terminate_backend({own_id}, 60000)" if is_postgresql else f"KILL {own_id}")


@pytest.mark.parametrize("app", ALL_DRIVERS, indirect=True)
def test_a_rollback_on_the_driver_is_rejected(app, managed):
    def roll_back(session):
        app.insert(session, "before")
        session.connection().connection.rollback()

    def continue_afterwards(session):
        roll_back(session)
        for name in ("after", "after the caught error"):
            with suppress(managed.package.AtomicityError):
                app.insert(session, name)

    for handle in (roll_back, continue_afterwards):
        with pytest.raises(managed.package.AtomicityError, match="failed or ended"):
            managed.deliver(handle)
        assert app.committed() == set()


@pytest.mark.parametrize("app", ["asyncpg"], indirect=True)
def test_no_write_commits_by_itself_after_a_rollback_on_asyncpg(app, managed):
    """SQLAlchemy's adapter does not know of this rollback, so it would send no BEGIN."""

    def handle(session):
        await_only(session.connection().connection.driver_connection.execute("ROLLBACK"))
        app.insert(session, "after")

    with pytest.raises(managed.package.AtomicityError, match="failed or ended"):
        managed.deliver(handle)
    assert app.committed() == set()


@pytest.mark.parametrize("app", ALL_DRIVERS, indirect=True)
def test_a_commit_on_the_pooled_connection_is_rejected(app, managed):
    def handle(session):
        app.insert(session, "before")
        session.connection().connection.commit()
        app.insert(session, "after")

    with pytest.raises(managed.package.AtomicityError, match="service_session"):
        managed.deliver(handle)
    assert app.committed() == set()


@pytest.mark.parametrize("extras", [ALL_EXTRAS], ids=["all extras"])
@pytest.mark.parametrize("app", ON_SERVERS, indirect=True)
def test_a_disconnect_that_a_service_caught_is_transient(app, mode):
    def ignore(inner):
        pass

    def roll_back(inner):
        inner.rollback()

    def retry(inner):
        inner.rollback()
        app.insert(inner, "effect")

    for recover in (ignore, roll_back, retry):

        def handle(session, recover=recover):
            with mode.service_session(session) as inner:
                end_connection(app, inner)
                with pytest.raises(exc.DBAPIError):
                    app.insert(inner, "effect")
                recover(inner)

        with pytest.raises((mode.package.AtomicityError, exc.SQLAlchemyError)) as raised:
            mode.deliver(handle)
        assert mode.package.classify(raised.value).name == "TRANSIENT", recover.__name__
        assert app.committed() == set()


@on("sqlite")
def test_an_invalid_transaction_on_a_live_connection_is_not_transient(app, managed):
    """SQLAlchemy raises the same error, with the same code, as after a caught disconnect."""

    def handle(session):
        connection = session.connection()
        with suppress(managed.package.AtomicityError):
            connection.commit()
        app.insert(connection, "effect")

    with pytest.raises(exc.PendingRollbackError, match="Can't reconnect") as raised:
        managed.deliver(handle)
    assert managed.package.classify(raised.value).name == "OTHER"
