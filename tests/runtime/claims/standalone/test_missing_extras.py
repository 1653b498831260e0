"""An error for a missing extra shows the line to write, and that line fixes it."""

import re
from importlib import import_module
from uuid import uuid4

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import scoped_session, sessionmaker

from inboxgen.model.extras import Extra
from tests.support.generated import consume, generated

pytestmark = pytest.mark.tier("fast")

SPEC = "inbox: orders\ndialects: [sqlite]\nconsumers: [credit]\nruntime: none\n"


def deliver(package, sessions, handle=lambda session: None):
    key = package.MessageKey(message_id=uuid4())
    return consume(package, sessions, "credit", key, {}, lambda session, message: handle(session)).outcome


def handler_commits(package, engine):
    def handle(session):
        if hasattr(package, "service_session"):
            with package.service_session(session, sessionmaker()) as inner:
                inner.commit()
        else:
            session.commit()

    return deliver(package, sessionmaker(engine), handle)


def session_is_scoped(package, engine):
    return deliver(package, scoped_session(sessionmaker(engine)))


def fixture_rolls_back(package, engine):
    with engine.connect() as connection, connection.begin():
        try:
            testing = import_module(f"{package.__name__}.testing")
        except ModuleNotFoundError:
            return deliver(package, sessionmaker(connection))
        with testing.simulate_commits(connection):
            return deliver(package, sessionmaker(connection))


PROGRAMS = dict(zip(Extra, (handler_commits, session_is_scoped, fixture_rolls_back), strict=True))


@pytest.mark.parametrize("has_the_others", [False, True])
@pytest.mark.parametrize("needed", Extra)
def test_error_shows_the_whole_line(needed, has_the_others, sqlite_url):
    present = [extra for extra in Extra if has_the_others and extra is not needed]
    package = generated(f"{SPEC}extras: [{', '.join(present)}]\n")
    engine = sa.create_engine(sqlite_url, poolclass=sa.NullPool)
    package.Marker.metadata.create_all(engine)
    with pytest.raises((package.AtomicityError, TypeError)) as raised:
        PROGRAMS[needed](package, engine)
    with engine.connect() as connection:
        assert connection.execute(sa.select(package.Marker)).all() == []

    line, entries = re.search(r"`(extras: \[(.*)\])`", str(raised.value)).groups()
    assert set(entries.split(", ")) == {needed, *present}
    fixed = generated(f"{SPEC}{line}\n")
    assert PROGRAMS[needed](fixed, engine) is fixed.Outcome.PROCESSED
