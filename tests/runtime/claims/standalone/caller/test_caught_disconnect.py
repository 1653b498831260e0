"""A service catches the error of a connection that the server has closed, on every driver."""

import pytest
import sqlalchemy as sa
from sqlalchemy import exc

from tests.runtime.caller.conftest import ALL_DRIVERS
from tests.runtime.claims.standalone.specs import ALL_EXTRAS

ON_SERVERS = [name for name, (database, _, _) in ALL_DRIVERS.items() if database != "sqlite"]


@pytest.fixture
def runtime():
    return "none"


def end_connection(app, session):
    """Have the server close the session's connection."""
    is_postgresql = app.database == "postgresql"
    own_id = session.scalar(sa.text("SELECT pg_backend_pid()" if is_postgresql else "SELECT CONNECTION_ID()"))
    with app.observer.connect() as other:
        other.exec_driver_sql(f"SELECT pg_terminate_backend({own_id}, 60000)" if is_postgresql else f"KILL {own_id}")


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
