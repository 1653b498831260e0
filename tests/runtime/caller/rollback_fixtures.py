"""SQLAlchemy's fixture that rolls back after a test, with `testing.simulate_commits`."""

from contextlib import contextmanager
from importlib import import_module

import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine, AsyncSession
from sqlalchemy.orm import Session

from tests.runtime.caller.application import Entry


def simulate_commits(mode, connection):
    if mode.app.is_async:
        connection = AsyncConnection(AsyncEngine(connection.engine), connection)
    return mode.app.entered(import_module(f"{mode.package.__name__}.testing").simulate_commits(connection))


@contextmanager
def rollback_fixture(mode):
    with mode.app.session() as unused, unused.bind.connect() as connection:
        transaction = connection.begin()
        with simulate_commits(mode, connection):
            yield connection
        transaction.rollback()
    assert mode.app.committed() == set()


@contextmanager
def joined_session(app, connection, join="create_savepoint"):
    if app.is_async:
        owner = AsyncSession(AsyncConnection(AsyncEngine(connection.engine), connection), join_transaction_mode=join)
        session = owner.sync_session
    else:
        session = Session(connection, join_transaction_mode=join)
    with session:
        yield session


def entries(app, session):
    return session.scalars(sa.select(Entry.name).where(Entry.message == app.message)).all()
