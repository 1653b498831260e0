"""zope.sqlalchemy commits a session only if it has been marked as changed."""

from contextlib import suppress

import pytest
from sqlalchemy import exc
from sqlalchemy.orm import scoped_session, sessionmaker

from tests.runtime.caller.application import Rejected

transaction = pytest.importorskip("transaction")
zope_sqlalchemy = pytest.importorskip("zope.sqlalchemy")
pytestmark = pytest.mark.parametrize("app", ["sqlite3", "psycopg"], indirect=True)


@pytest.fixture
def manager():
    return transaction.TransactionManager(explicit=True)


@pytest.fixture
def scoped(app, manager):
    sessions = scoped_session(sessionmaker(app.observer))
    zope_sqlalchemy.register(sessions, transaction_manager=manager)
    yield sessions
    sessions.remove()


def test_marker_of_a_block_without_orm_writes_is_committed(app, manager, scoped):
    for expected in (True, False):
        with manager, app.block(scoped()) as is_new:
            assert is_new is expected
        assert app.committed() == {"credit"}


def test_failed_block_and_aborted_transaction_leave_no_marker(app, manager, scoped):
    with manager, suppress(Rejected), app.block(scoped()):
        raise Rejected
    with suppress(Rejected), manager:
        assert app.deliver(scoped())
        raise Rejected
    assert app.committed() == set()


def test_lost_work_fails_the_managers_commit(app, manager, scoped):
    with pytest.raises(exc.PendingRollbackError), manager:
        with app.block(scoped()):
            pass
        with suppress(app.package.AtomicityError), app.block(scoped(), "email"):
            scoped.connection().connection.rollback()
    assert app.committed() == set()


def test_other_sessions_do_not_join_a_zope_transaction(app, scoped):
    with app.session() as session:
        assert app.deliver(session)
        transaction.abort()
        session.commit()
    assert app.committed() == {"credit", "effect"}


def test_claim_without_orm_writes_is_committed(app, manager, scoped):
    for expected in (True, False):
        with manager:
            assert app.claim(scoped) is expected
        assert app.committed() == {"credit"}


def test_a_service_needs_a_factory_that_is_not_registered(app, manager, scoped):
    with pytest.raises(app.package.AtomicityError, match="a sessionmaker that is not registered"), manager:
        assert app.claim(scoped)
        with app.package.service_session(scoped):
            pytest.fail("the service ran")
    assert app.committed() == set()
    with manager:
        assert app.claim(scoped)
        with app.package.service_session(scoped, sessionmaker()) as inner:
            app.add(inner, "effect")
            inner.commit()
    assert app.committed() == {"credit", "effect"}
