"""`claim_*` in each kind of session and transaction."""

from contextlib import contextmanager, suppress

import pytest
import sqlalchemy as sa
from sqlalchemy import exc
from sqlalchemy.ext.asyncio import AsyncSession, async_scoped_session, async_session, async_sessionmaker
from sqlalchemy.orm import Session, scoped_session, sessionmaker

from tests.runtime.caller.application import Rejected
from tests.runtime.caller.conftest import on

APPLIED = {"credit", "effect"}


def catch_error(app, session):
    with pytest.raises(exc.DBAPIError):
        app.insert(session, None)


def fail_flush(app, session):
    app.insert(session, "twice")
    app.add(session, "twice")
    session.flush()


def begin(app, session):
    return app.entered((async_session(session) or session).begin())


@contextmanager
def session_on(app, bind, **options):
    owner = (AsyncSession if app.is_async else Session)(**options)
    with getattr(owner, "sync_session", owner) as session:
        session.bind = bind
        yield session


def test_several_claims_and_pending_objects_commit_together(app):
    with app.session() as session:
        app.add(session, "pending")
        assert app.deliver(session)
        listeners = list(session.connection().dispatch.before_cursor_execute)
        assert app.claim(session, "email")
        assert list(session.connection().dispatch.before_cursor_execute) == listeners
        assert not app.committed()
        session.commit()
    assert app.committed() == {*APPLIED, "email", "pending"}


def test_retry_without_a_rollback_is_no_duplicate(app):
    with app.session() as session:
        assert app.claim(session)
        with pytest.raises(app.package.AtomicityError, match="already claimed"):
            app.claim(session)
        session.rollback()
        assert app.deliver(session)
        session.commit()
        assert [app.claim(session), app.claim(session)] == [False, False]
    assert app.committed() == APPLIED


@pytest.mark.parametrize("continues", [False, True])
def test_caught_error_prevents_the_commit(app, continues):
    with app.session() as session:
        assert app.claim(session)
        catch_error(app, session)
        if continues:
            with suppress(app.package.AtomicityError, exc.DBAPIError):
                app.claim(session, "email")
        with pytest.raises(app.package.AtomicityError):
            session.commit()
        with pytest.raises((app.package.AtomicityError, exc.SQLAlchemyError)):
            session.commit()
        session.rollback()
        assert app.deliver(session)
        session.commit()
    assert app.committed() == APPLIED


def test_savepoint_contains_an_error(app):
    with app.session() as session, begin(app, session):
        assert app.deliver(session)
        with pytest.raises(exc.DBAPIError), session.begin_nested():
            assert app.claim(session, "email")
            fail_flush(app, session)
    assert app.committed() == APPLIED


def test_released_savepoint_commits_nothing(app):
    with app.session() as session, session.begin_nested():
        assert app.deliver(session)
    assert not app.committed()


@on("sqlite", "postgresql")
def test_caught_flush_error_is_raised_at_the_end_of_begin(app):
    def deliver(session):
        with pytest.raises(exc.IntegrityError), begin(app, session):
            assert app.claim(session)
            with suppress(exc.IntegrityError):
                fail_flush(app, session)

    with app.session() as session:
        deliver(session)
        try:
            raise Rejected
        except Rejected:  # as in a retry
            deliver(session)
        with begin(app, session), suppress(exc.IntegrityError):  # This transaction has no claim.
            fail_flush(app, session)
    assert not app.committed()


@pytest.mark.parametrize("app", ["aiosqlite"], indirect=True)
def test_the_begin_of_an_async_sessionmaker_keeps_the_applications_error(app):
    """It ends the transaction in another task."""

    async def deliver(engine):
        async with async_sessionmaker(engine).begin() as session:
            assert await session.run_sync(app.claim)
            with suppress(exc.IntegrityError):
                await session.run_sync(lambda inner: fail_flush(app, inner))
            raise Rejected

    with app.session() as owner, pytest.raises(Rejected):
        app.awaited(deliver(async_session(owner).bind))


@on("sqlite")
def test_exception_that_replaces_a_flush_error_is_kept(app):
    def deliver(session):
        assert app.claim(session)
        with suppress(exc.IntegrityError):
            fail_flush(app, session)
        raise Rejected

    async def deliver_async(session):
        async with session.begin():
            assert await app.package.claim_credit(session, app.package.MessageKey(message_id=app.message))
            with suppress(exc.IntegrityError):
                await session.run_sync(lambda inner: fail_flush(app, inner))
            raise Rejected

    with app.session() as session, pytest.raises(Rejected):
        if app.is_async:
            app.awaited(deliver_async(async_session(session)))
        else:
            with session.begin():
                deliver(session)


def test_autocommit_is_rejected(app):
    with app.session(isolation_level="AUTOCOMMIT") as session, pytest.raises(app.package.AtomicityError):
        app.claim(session)
    assert not app.committed()


def test_commit_on_the_connection_is_guarded(app):
    with app.session() as owner, owner.bind.connect() as connection:
        with pytest.raises(app.package.AtomicityError), connection.begin(), session_on(app, connection) as session:
            assert app.claim(session)
            catch_error(app, session)
        connection.begin().commit()
        with connection.begin():
            app.insert(connection, "unrelated")
    assert app.committed() == {"unrelated"}


@pytest.mark.parametrize("join", ["create_savepoint", "conditional_savepoint"])
def test_fixture_that_rolls_back(app, join):
    with app.session() as owner, owner.bind.connect() as connection:
        connection.exec_driver_sql("BEGIN") if app.database == "sqlite" else connection.begin()
        with session_on(app, connection, join_transaction_mode=join) as session:
            for is_new in (True, False):
                assert app.deliver(session) is is_new
                session.commit()
    assert not app.committed()


@pytest.mark.parametrize("app", ["psycopg", "pymysql-on-mysql", "asyncmy"], indirect=True)
def test_two_phase_commit_is_guarded(app, runtime):
    with app.session() as owner, session_on(app, owner.bind, twophase=True) as session:
        assert app.claim(session)
        catch_error(app, session)
        with pytest.raises((app.package.AtomicityError, exc.IllegalStateChangeError)) as raised:
            session.commit()
        # SQLAlchemy 2.0.40 raises its own error while it handles any failure to prepare.
        assert app.package.AtomicityError in (raised.type, type(raised.value.__context__))
        session.rollback()
        if runtime == "copy":  # It raises before the PREPARE, whose failure would roll back.
            session.rollback()
        assert app.deliver(session)
        if app.database != "postgresql":  # which disables prepared transactions by default
            session.commit()
            assert app.committed() == APPLIED


@on("sqlite")
def test_scoped_session_is_accepted_but_not_a_factory(app):
    key = app.package.MessageKey(message_id=app.message)
    with app.session() as owner:
        factory = async_sessionmaker(async_session(owner).bind) if app.is_async else sessionmaker(owner.bind)
        with pytest.raises(TypeError, match=r"`api: a?sync` needs an? (Async)?Session, got"):
            app.awaited(app.package.claim_credit(factory, key))
        scoped = (async_scoped_session if app.is_async else scoped_session)(factory, lambda: "request")
        with app.entered(scoped.begin()):
            assert app.awaited(app.package.claim_credit(scoped, key))
    assert app.committed() == {"credit"}


@on("sqlite")
def test_wrong_key_type_is_rejected(app):
    with app.session() as session, pytest.raises(TypeError, match="key must be of type MessageKey"):
        app.claim(session, key="text")


@pytest.mark.parametrize("app", ["aiosqlite"], indirect=True)
def test_missing_await_is_rejected(app):
    with app.session() as session:
        claim = app.package.claim_credit(async_session(session), app.package.MessageKey(message_id=app.message))
        with pytest.raises(TypeError, match="await"):
            bool(claim)
        assert app.awaited(claim)


def test_a_purge_between_the_insert_and_the_read_leads_to_a_second_insert(app):
    inserts = []

    def purge_before_the_read(_connection, cursor, statement, *_):
        if statement.lstrip().startswith("INSERT"):
            inserts.append(statement)
        elif len(inserts) == 1 and "SELECT" in statement:
            inserts.append("purged")
            cursor.execute(f"DELETE FROM inbox WHERE message_id = '{app.message}'")

    with app.session() as session:
        assert app.claim(session)
        session.commit()
        sa.event.listen(session.bind, "before_cursor_execute", purge_before_the_read)
        assert app.claim(session)
        session.commit()
    assert len(inserts) == 3
    assert app.committed() == {"credit"}
