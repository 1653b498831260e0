"""The listeners skip work that they have done before, and leave the connection events of other engines off."""

import subprocess
import sys
from uuid import uuid4

import pytest
from sqlalchemy import create_engine, text
from sqlalchemy.orm import sessionmaker

from tests.support.generated import environment, generated
from tests.support.library import runtime_module


def test_only_recent_short_statements_are_cached():
    examined = []
    examine = runtime_module(generated(), "claims.database").cached_by_sql(examined.append)
    short, long = "SELECT 1", "SELECT 1" + ", 1" * 11_000
    for sql in (short, short, long, long):
        examine(sql)
    assert examined == [short, long, long]

    for number in range(1000):
        examine(f"SELECT -{number}")
    examine(short)
    assert examined[-1] == short


@pytest.fixture
def deliver():
    """Return a function that runs a handler in a database of its own."""
    package = generated()

    def deliver(handler):
        engine = create_engine("sqlite://")
        try:
            package.Marker.metadata.create_all(engine)
            key = package.MessageKey(message_id=uuid4().hex)
            package.runtime.consume(sessionmaker(engine), "credit", key, None, handler)
        finally:
            engine.dispose()

    return deliver


def test_a_delivery_stays_guarded_after_another_has_ended(deliver):
    def handler(session, _):
        deliver(lambda *_: None)
        session.execute(text("COMMIT"))

    with pytest.raises(generated().AtomicityError, match="COMMIT would end the transaction"):
        deliver(handler)


def test_a_failed_delivery_leaves_its_hold(deliver):
    hold_of = runtime_module(generated(), "claims.hold").hold_of
    holds = []

    def handler(session, _):
        holds.append(hold_of(session.connection()))
        assert [delivery.session for delivery in holds[0].deliveries] == [session]
        raise LookupError

    with pytest.raises(LookupError):
        deliver(handler)
    assert holds[0].deliveries == []


# Prints whether SQLAlchemy dispatches connection events, after the import and after a delivery on each kind of pool.
PROGRAM = """
import importlib, sys
import sqlalchemy as sa, sqlalchemy.orm

def has_events(engine):
    with engine.connect() as connection:
        return bool(connection._has_events or engine._has_events)

package = importlib.import_module(sys.argv[1])
unrelated = sa.create_engine("sqlite://")
print("import", has_events(unrelated))
for pool in (sa.QueuePool, sa.StaticPool):
    engine = sa.create_engine("sqlite://", poolclass=pool)
    package.Marker.metadata.create_all(engine)
    key = package.MessageKey(message_id="1")
    package.runtime.consume(sa.orm.sessionmaker(engine), "credit", key, None, lambda *_: None)
    print(pool.__name__, has_events(unrelated), has_events(engine))
"""


def test_connection_events_stay_off_for_an_unrelated_engine():
    """Once any of them has a listener, SQLAlchemy looks for all of them at each statement."""
    command = [sys.executable, "-c", PROGRAM, generated().__name__]
    lines = subprocess.check_output(command, env=environment(), text=True).splitlines()
    assert lines == ["import False", "QueuePool False False", "StaticPool False True"]
