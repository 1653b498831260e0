"""An external handler that uses the scoped session, in an application without `app.context`."""

from importlib import import_module
from uuid import uuid4

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import scoped_session, sessionmaker

from tests.support.generated import generated

SPEC = """
inbox: orders
dialects: [postgresql]
consumers: {credit: {}, email: {effect: external, lease: 1m}}
broker: {kind: rabbitmq, lock_duration: 5m}
"""


@pytest.fixture
def sessions(postgresql_url):
    engine = sa.create_engine(postgresql_url.set(drivername="postgresql+psycopg"))
    generated(SPEC).Marker.metadata.create_all(engine)
    with engine.begin() as connection:
        connection.exec_driver_sql("CREATE TABLE notes (id integer)")
    scoped = scoped_session(sessionmaker(engine))
    yield scoped
    scoped.remove()
    engine.dispose()


@pytest.fixture
def deliver(sessions, monkeypatch):
    package = generated(SPEC)

    def deliver(consumer, sql):
        def handle(*_):
            sessions.execute(sa.text(sql))

        monkeypatch.setattr(import_module(f"{package.__name__}.handlers.{consumer}"), "handle", handle)
        consume = getattr(package, f"consume_{consumer}")
        return consume(sessions, package.MessageKey(message_id=uuid4()), {}).outcome.name

    return deliver


def test_a_read_does_not_block_later_deliveries(deliver):
    assert deliver("email", "SELECT 1") == "PROCESSED"
    assert deliver("credit", "SELECT 1") == "PROCESSED"
    with pytest.raises(sa.exc.DataError):
        deliver("email", "SELECT 1 / 0")
    assert deliver("credit", "SELECT 1") == "PROCESSED"


def test_only_the_handler_that_leaves_writes_is_reported(deliver, caplog):
    deliver("email", "SELECT 1")
    assert "uncommitted writes" not in caplog.text
    deliver("email", "INSERT INTO notes VALUES (1)")
    deliver("email", "SELECT 1")
    assert caplog.text.count("left uncommitted writes in the scoped session") == 1


def test_writes_are_left_for_the_application_to_commit(deliver, sessions):
    deliver("email", "INSERT INTO notes VALUES (1)")
    deliver("email", "SELECT 1")
    sessions.commit()
    assert sessions.scalar(sa.text("SELECT id FROM notes")) == 1
