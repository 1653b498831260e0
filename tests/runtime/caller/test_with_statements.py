"""A `with` statement that owns the transaction must not end normally after a block has lost earlier blocks."""

from contextlib import contextmanager, nullcontext, suppress
from uuid import uuid4

import pytest
from sqlalchemy import exc
from sqlalchemy.ext.asyncio import AsyncSession, async_scoped_session, async_session, async_sessionmaker
from sqlalchemy.orm import Session, scoped_session, sessionmaker
from sqlalchemy.util import await_only

from tests.runtime.caller.application import Rejected


@contextmanager
def session_begin(app, session):
    with app.entered((async_session(session) or session).begin()):
        yield session


@contextmanager
def sessionmaker_begin(app, session):
    factory = async_sessionmaker(async_session(session).bind) if app.is_async else sessionmaker(session.bind)
    with app.entered(factory.begin()) as own:
        yield own.sync_session if app.is_async else own


@contextmanager
def bound_session(app, connection, **options):
    with app.entered((AsyncSession if app.is_async else Session)(connection, **options)) as own:
        yield own.sync_session if app.is_async else own


@contextmanager
def engine_begin(app, session, **options):
    engine = (async_session(session) or session).bind
    with app.entered(engine.begin()) as connection, bound_session(app, connection, **options) as own:
        yield own


@contextmanager
def engine_begin_with_savepoint(app, session):
    with engine_begin(app, session, join_transaction_mode="create_savepoint") as own, session_begin(app, own):
        yield own


@contextmanager
def connection_commit(app, session):
    with app.entered((async_session(session) or session).bind.connect()) as connection:
        sync_connection = connection.sync_connection if app.is_async else connection
        sync_connection.begin()
        with bound_session(app, connection) as own:
            yield own
        sync_connection.commit()


def roll_back_twice(app, session):
    with session.begin_nested():
        session.rollback()
    session.rollback()


def fail_flush_after_driver_rollback(app, session):
    session.connection().connection.rollback()
    app.insert(session, "twice")
    app.add(session, "twice")


ENDINGS = {
    "session.rollback": lambda app, session: session.rollback(),
    "session.close": lambda app, session: session.close(),
    "transaction.rollback": lambda app, session: session.get_transaction().rollback(),
    "connection.rollback": lambda app, session: session.connection().rollback(),
    "connection.commit": lambda app, session: session.connection().commit(),
    "driver.rollback": lambda app, session: session.connection().connection.rollback(),
    "two rollbacks": roll_back_twice,
    "failed flush": fail_flush_after_driver_rollback,
}
with_each_owner = pytest.mark.parametrize(
    "owner", [session_begin, sessionmaker_begin, engine_begin, engine_begin_with_savepoint, connection_commit]
)


def refusal_of(app, owner):
    """Return the error at the owner's end. The hold, and not the session, refuses the commit of a connection."""
    return app.package.AtomicityError if owner in (engine_begin, connection_commit) else exc.PendingRollbackError


def assert_redelivery_succeeds(app, session, owner):
    assert app.committed() == set()
    with owner(app, session) as own:
        assert app.deliver(own)
    assert app.committed() == {"credit", "effect"}


# SQLAlchemy warns when a connection has ended the savepoint that a session joined it with.
@pytest.mark.filterwarnings("error::sqlalchemy.exc.SAWarning", "ignore:nested transaction already deassociated")
@with_each_owner
def test_end_fails_after_a_block_ended_the_transaction(app, owner):
    with app.session() as session:
        for name, ending in ENDINGS.items():
            with pytest.raises(refusal_of(app, owner)), owner(app, session) as own:
                assert app.deliver(own), name
                with pytest.raises(app.package.AtomicityError), app.block(own, "email"):
                    ending(app, own)
                # The caller continues with the next message, which is not at fault.
                with pytest.raises(exc.PendingRollbackError) as innocent:
                    app.deliver(own)
                assert app.package.classify(innocent.value).name == "TRANSIENT", name
                last_ending = name
            assert last_ending == name
        assert_redelivery_succeeds(app, session, owner)


@pytest.mark.filterwarnings("ignore::sqlalchemy.exc.SAWarning")
@with_each_owner
@pytest.mark.parametrize("writes", [False, True], ids=["stops", "writes"])
@pytest.mark.parametrize("continues", [False, True], ids=["ends", "continues"])
@pytest.mark.combine("owner", "writes", "continues")
def test_no_acknowledged_message_is_lost(app, owner, writes, continues):
    """Whatever the block and the loop catch, an owner that ends normally has stored the earlier message."""
    endings = ENDINGS | {"savepoint.rollback": lambda app, session: session.get_nested_transaction().rollback()}
    with app.session() as session:
        for name, ending in endings.items():
            app.message, has_block_failed, has_ended = uuid4().hex, False, False
            with suppress(Exception):
                with owner(app, session) as own:
                    assert app.deliver(own)
                    try:
                        with app.block(own, "email"):
                            app.insert(own, "half")
                            with suppress(Exception) if writes else nullcontext():
                                ending(app, own)
                            if writes:
                                app.insert(own, "later")
                    except Exception:
                        has_block_failed = True
                    if continues:
                        with suppress(Exception):
                            app.deliver(own)
                has_ended = True
            assert has_block_failed, name
            assert has_ended == (name == "savepoint.rollback"), name
            assert app.committed() == ({"credit", "effect"} if has_ended else set()), name


@with_each_owner
def test_uncaught_error_leaves_the_statement_unchanged(app, owner):
    with app.session() as session:
        with pytest.raises(Rejected), owner(app, session) as own, app.block(own):
            own.rollback()
            raise Rejected
        assert_redelivery_succeeds(app, session, owner)


@with_each_owner
def test_end_fails_after_the_flush_before_a_block_failed(app, owner):
    with app.session() as session:
        is_connections = owner in (engine_begin, connection_commit)
        refusal = app.package.AtomicityError if is_connections else exc.IntegrityError
        with pytest.raises(refusal), owner(app, session) as own:
            with app.block(own):
                app.insert(own, "twice")
            app.add(own, "twice")
            with pytest.raises(exc.DBAPIError), app.block(own, "email"):
                pytest.fail("the block ran")
        assert_redelivery_succeeds(app, session, owner)


def test_end_of_a_savepoint_fails_after_the_flush_before_a_block_failed(app):
    with app.session() as session, session.begin():
        app.insert(session, "earlier")
        with pytest.raises(exc.IntegrityError), session.begin_nested():
            assert app.deliver(session)
            app.add(session, "earlier")
            with pytest.raises(exc.DBAPIError), app.block(session, "email"):
                pytest.fail("the block ran")
    assert app.committed() == {"earlier"}


def test_end_fails_although_a_later_flush_has_rolled_back(app):
    with app.session() as session, pytest.raises(app.package.AtomicityError, match="ended"), session.begin():
        with pytest.raises(app.package.AtomicityError), app.block(session):
            session.connection().connection.rollback()
        app.add(session, "later")
        with suppress(app.package.AtomicityError):
            session.flush()
    assert app.committed() == set()


def test_end_fails_although_the_caller_has_rolled_back(app):
    with app.session() as session:
        with pytest.raises(exc.PendingRollbackError), session.begin():
            with pytest.raises(app.package.AtomicityError), app.block(session):
                session.rollback()
            session.rollback()
        assert_redelivery_succeeds(app, session, session_begin)


def test_connection_can_commit_between_the_blocks_of_one_session(app):
    with app.session() as session, connection_commit(app, session) as own:
        assert app.deliver(own)
        own.connection().commit()
        with app.block(own, "email"):
            pass
    assert app.committed() == {"credit", "effect", "email"}


def test_commit_fails_after_a_block_removed_the_scoped_session(app):
    def current():
        return scoped().sync_session if app.is_async else scoped()

    def remove():
        return await_only(scoped.remove()) if app.is_async else scoped.remove()

    with app.session() as session:
        if app.is_async:
            scoped = async_scoped_session(async_sessionmaker(async_session(session).bind), lambda: "request")
        else:
            scoped = scoped_session(sessionmaker(session.bind))
        assert app.deliver(current())
        block = app.package.deduplicate_email(scoped, app.package.MessageKey(message_id=app.message))
        with pytest.raises(app.package.AtomicityError), app.entered(block):
            remove()
            app.insert(current(), "without a marker")
        with pytest.raises(exc.PendingRollbackError, match="Roll back"):
            current().commit()
        remove()
        assert_redelivery_succeeds(app, session, session_begin)
