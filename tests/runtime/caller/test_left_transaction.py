"""A block continues to write after its transaction has ended."""

from contextlib import suppress

import pytest
from sqlalchemy import exc
from sqlalchemy.orm import Session

from tests.runtime.caller.conftest import ALL_DRIVERS, on
from tests.runtime.guards.raw_driver import ROLLBACKS, roll_back_by_conflict


def keep_writing(app, session):
    for attempt in range(2):
        with suppress(app.package.AtomicityError), session.begin_nested():
            app.insert(session, f"in savepoint {attempt}")
    app.insert(session, "without marker")


def assert_commits_nothing(app, session):
    with pytest.raises(exc.PendingRollbackError):
        session.commit()
    session.rollback()
    assert app.committed() == set()


@pytest.mark.parametrize("app", ALL_DRIVERS, indirect=True)
def test_nothing_is_committed_after_a_rollback(app):
    with app.session() as session:
        for roll_back in (*ROLLBACKS.values(), Session.rollback):
            for write in (keep_writing, lambda app, session: app.insert(session, "without marker")):
                with pytest.raises(app.package.AtomicityError, match="ended"), app.block(session):
                    roll_back(session)
                    write(app, session)
                assert_commits_nothing(app, session)


@on("sqlite")
def test_conflict_that_rolls_back_is_raised(app):
    with app.session() as session:
        with pytest.raises(exc.IntegrityError), app.block(session):
            roll_back_by_conflict(session)
            keep_writing(app, session)
        assert_commits_nothing(app, session)


@on("mariadb", "mysql")
@pytest.mark.parametrize("follows_a_claim", [False, True])
def test_an_escaped_commit_fails_no_block_whose_work_succeeds(app, follows_a_claim):
    with app.session() as session:
        assert not follows_a_claim or app.claim(session, "email")
        with app.block(session):
            app.insert(session, "before")
            session.connection().connection.dbapi_connection.commit()
            app.insert(session, "after")
        session.commit()
    assert app.committed() - {"email"} == {"credit", "before", "after"}


@on("mariadb", "mysql")
def test_an_escaped_marker_is_deleted_if_its_block_fails(app):
    is_reported = pytest.raises(app.package.AtomicityError, match="has been deleted")
    with app.session() as session, is_reported, app.block(session):
        app.insert(session, "before")
        session.connection().connection.dbapi_connection.commit()
        raise LookupError
    assert app.committed() == {"before"}


@on("sqlite", "postgresql")
def test_a_commit_on_the_driver_fails_the_block(app):
    with app.session() as session:
        with pytest.raises(app.package.AtomicityError, match="service_session"), app.block(session):
            app.insert(session, "before")
            session.connection().connection.dbapi_connection.commit()
        with suppress(exc.PendingRollbackError):
            session.commit()
    assert app.committed() == set()
