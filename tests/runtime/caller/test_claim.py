"""`claim_*`, which has no block and guards the rest of the transaction."""

import gc
import weakref
from contextlib import contextmanager, suppress

import pytest
import sqlalchemy as sa
from sqlalchemy import exc
from sqlalchemy.ext.asyncio import AsyncSession, async_scoped_session, async_session
from sqlalchemy.orm import Session
from sqlalchemy.util import await_only

from tests.runtime.caller.application import Rejected
from tests.runtime.caller.conftest import on
from tests.runtime.caller.modes import Caller


def failed_statement(app, session):
    app.insert(session, "twice")
    app.insert(session, "twice")


def failed_flush(app, session):
    app.insert(session, "twice")
    app.add(session, "twice")
    session.flush()


def claim_and_catch(app, session, failure):
    assert app.claim(session)
    with pytest.raises(exc.IntegrityError):
        failure(app, session)


def rejected_commit(app):
    return pytest.raises((app.package.AtomicityError, exc.PendingRollbackError))


def rejected_block(app, failure):
    """The end of `with session.begin():` raises a caught flush error again."""
    return pytest.raises(exc.IntegrityError if failure is failed_flush else app.package.AtomicityError)


@contextmanager
def session_on(app, connection, **options):
    owner = AsyncSession(**options) if app.is_async else Session(**options)
    with owner.sync_session if app.is_async else owner as session:
        session.bind = connection
        yield session


failures = pytest.mark.parametrize("failure", [failed_statement, failed_flush])


def test_claims_and_blocks_share_markers_and_transactions(app):
    with app.session() as session:
        assert app.claim(session)
        session.rollback()
        with session.begin():
            assert app.claim(session)
            assert not app.deliver(session)
            with suppress(exc.IntegrityError), app.block(session, "email"):
                assert not app.claim(session, "email")
                failed_flush(app, session)
            assert app.claim(session, "email")
            app.add(session, "effect")
        assert not app.claim(session)
    assert app.committed() == {"credit", "email", "effect"}


@failures
def test_caught_error_fails_every_kind_of_commit(app, failure):
    with app.session() as session:
        for commits_connection in (False, True):
            connection = session.connection()
            claim_and_catch(app, session, failure)
            with rejected_commit(app):
                (connection if commits_connection else session).commit()
            session.close()
        with rejected_block(app, failure), session.begin():
            claim_and_catch(app, session, failure)
        with rejected_commit(app), session.bind.begin() as connection, session_on(app, connection) as joined:
            claim_and_catch(app, joined, failure)
        assert app.committed() == set()
        with session.begin():
            assert app.claim(session)
    assert app.committed() == {"credit"}


@failures
def test_savepoint_recovers_from_an_error(app, failure):
    with app.session() as session, session.begin():
        assert app.claim(session)
        with pytest.raises(exc.IntegrityError), session.begin_nested():
            failure(app, session)
        app.add(session, "effect")
    assert app.committed() == {"credit", "effect"}


def test_later_savepoint_does_not_hide_a_caught_error(app):
    with app.session() as session:
        claim_and_catch(app, session, failed_statement)
        with pytest.raises(app.package.AtomicityError), session.begin_nested():
            app.insert(session, "effect")
        with rejected_commit(app):
            session.commit()


@failures
@pytest.mark.parametrize("join", ["create_savepoint", "rollback_only"])
@pytest.mark.combine("join", "failure")
def test_session_inside_a_test_transaction(app, join, failure):
    with app.session() as unused, unused.bind.connect() as connection:
        connection.begin()
        with session_on(app, connection, join_transaction_mode=join) as session:
            with rejected_block(app, failure), session.begin():
                claim_and_catch(app, session, failure)
            if not connection.in_transaction():
                connection.begin()
            for expected in (True, False):
                assert app.claim(session) is expected
                session.commit()
    assert app.committed() == set()


@on("sqlite")
@pytest.mark.parametrize("reads_first", [False, True])
def test_releasing_the_first_savepoint_commits_nothing(app, reads_first):
    with app.session() as session:
        for end in (session.rollback, session.commit):
            with session.begin_nested(), session.begin_nested():
                if reads_first:
                    session.execute(sa.select(1))
                assert app.claim(session)
            assert app.committed() == set()
            end()
    assert app.committed() == {"credit"}


@on("postgresql")
def test_error_on_the_drivers_cursor_fails_the_commit(app):
    with app.session() as session, pytest.raises(app.package.AtomicityError), session.begin():
        assert app.claim(session)
        with pytest.raises(Exception, match="division by zero"):
            session.connection().connection.cursor().execute("SELECT 1 / 0")


@on("mysql")
@failures
def test_two_phase_transaction_can_roll_back_after_an_error(app, failure):
    with app.session() as session:
        session.twophase = True
        with rejected_block(app, failure), session.begin():
            claim_and_catch(app, session, failure)
        with session.begin():
            assert app.claim(session)
    assert app.committed() == {"credit"}


def test_callbacks_and_services_wait_for_the_commit(app):
    mode = Caller(app)
    with app.session() as session, session.begin():
        mode.send(session, "earlier")
        assert app.claim(session)
        with mode.service_session(session) as inner:
            with pytest.raises(exc.IntegrityError):
                failed_flush(app, inner)
            inner.rollback()
            app.add(inner, "effect")
            inner.commit()
        assert not app.deliver(session)
        mode.send(session, "later")
        assert (mode.sent, app.committed()) == ([], set())
    assert (mode.sent, app.committed()) == (["earlier", "later"], {"credit", "effect"})


@on("sqlite")
def test_claim_neither_flushes_nor_fires_commit_events(app):
    commits = []
    with app.session() as session:
        sa.event.listen(session, "after_commit", commits.append)
        incomplete = app.add(session, None)
        assert app.claim(session)
        assert (list(session.new), commits) == ([incomplete], [])


@on("sqlite")
def test_long_lived_session_keeps_nothing_of_earlier_transactions(app):
    with app.session() as unused, unused.bind.connect() as connection, session_on(app, connection) as session:
        transactions = weakref.WeakSet()
        for _ in range(3):
            with suppress(Rejected), session.begin():
                assert app.claim(session)
                transactions.update([session.get_transaction(), connection.get_transaction()])
                raise Rejected
        gc.collect()
        assert len(transactions) <= 1  # The connection keeps the last hold until its next statement.
        with session.begin(), suppress(exc.IntegrityError):
            failed_statement(app, session)
        gc.collect()
        assert not transactions
    assert app.committed() == {"twice"}


@pytest.mark.parametrize("app", ["aiosqlite"], indirect=True)
def test_async_scoped_session(app):
    with app.session() as session, session.begin():
        scoped = async_scoped_session(lambda: async_session(session), scopefunc=lambda: None)
        assert await_only(app.package.claim_credit(scoped, app.package.MessageKey(message_id=app.message)))
    assert app.committed() == {"credit"}


@pytest.mark.parametrize("app", ["psycopg"], indirect=True)
def test_error_in_an_open_pipeline_fails_the_commit(app):
    """The driver's status is out of date until the pipeline is synchronized."""
    psycopg = pytest.importorskip("psycopg")
    with app.session() as session:
        assert app.claim(session)
        driver = session.connection().connection.driver_connection
        with suppress(psycopg.Error), driver.pipeline():
            with pytest.raises(psycopg.errors.DivisionByZero):
                driver.execute("SELECT 1 / 0").fetchall()
            with pytest.raises((app.package.AtomicityError, exc.DBAPIError)):
                session.commit()
    assert app.committed() == set()


@on("sqlite")
def test_claim_adds_no_temporary_or_two_phase_listeners(app):
    during = []
    with app.session() as session:
        events = session.connection().dispatch
        two_phase = len(events.prepare_twophase)
        sa.event.listen(session.bind, "do_execute", lambda *_: during.append(len(events.commit)))
        assert app.claim(session)
        assert (during[-1], len(events.prepare_twophase)) == (len(events.commit), two_phase)
