"""Two-phase sessions. The hold is released before the transaction is prepared, and nothing commits then."""

import pytest
import sqlalchemy as sa
import transaction
import zope.sqlalchemy
from sqlalchemy.orm import Session, sessionmaker

from tests.runtime.claims.hold.application import BATCH, BLOCK, fail, write
from tests.runtime.claims.hold.drivers import ALL_DRIVERS, MYSQL, POSTGRESQL, on_sync
from tests.runtime.claims.hold.tables import NOTHING, WORK

pytestmark = on_sync(*POSTGRESQL, *MYSQL)


@pytest.fixture
def tables(request, driver, tables_on):
    if driver in POSTGRESQL:
        return request.getfixturevalue("private_postgresql")[1]
    return tables_on(ALL_DRIVERS[driver][0])


@pytest.fixture
def url(request, driver, url):
    return request.getfixturevalue("private_postgresql")[0].url(driver) if driver in POSTGRESQL else url


@pytest.fixture
def sessions(app):
    return sessionmaker(app.engine, twophase=True)


@pytest.mark.parametrize("form", [BLOCK, BATCH])
def test_message_is_applied_once_after_a_failure(app, sessions, form):
    with pytest.raises(TimeoutError):
        app.deliver(form, fail, sessions=sessions)
    for _ in range(2):
        app.deliver(form, sessions=sessions)
    assert app.stored() == ("a", 1)


def test_early_commit_raises(app, sessions):
    with pytest.raises(app.caller.AtomicityError, match="service_session"):
        app.deliver(BLOCK, Session.commit, sessions=sessions)
    assert app.stored() == NOTHING


def test_rollback_after_prepare(app, sessions):
    with sessions() as db:
        assert app.claim(db)
        write(db)
        db.prepare()
        assert app.stored() == NOTHING
        db.rollback()
    assert app.stored() == NOTHING


def test_second_database_fails_to_prepare(app):
    """The marker is in one database, and the work in another."""
    other = sa.create_engine(app.engine.url)
    app.engines.append(other)
    prepared = []
    for engine in (app.connect(), other):
        # SQLAlchemy prepares the connections in the order of a set, so whichever comes second fails.
        sa.event.listen(engine, "prepare_twophase", lambda *_: fail() if prepared else prepared.append(True))
    sessions = sessionmaker(app.engine, binds={WORK: other}, twophase=True)
    for _ in range(8):
        prepared.clear()
        with pytest.raises(TimeoutError):
            app.deliver(BLOCK, lambda db: db.execute(WORK.insert().values(part="a")), sessions=sessions)
        assert app.stored() == NOTHING


def test_zope_transaction_manager(app, sessions):
    zope.sqlalchemy.register(sessions)
    with transaction.manager:
        db = sessions()
        assert app.claim(db)
        write(db)
        zope.sqlalchemy.mark_changed(db)
    assert app.stored() == ("a", 1)


def test_begun_on_the_connection(app):
    with app.engine.connect() as connection, connection.begin_twophase() as outer:
        app.deliver(sessions=sessionmaker(connection))
        outer.prepare()
        assert app.stored() == NOTHING
    assert app.stored() == ("a", 1)
