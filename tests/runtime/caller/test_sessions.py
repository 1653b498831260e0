"""The kinds of session that applications pass, and mistakes in the call."""

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import Session, scoped_session, sessionmaker
from werkzeug.local import LocalProxy

from tests.runtime.caller.application import SPEC, Rejected
from tests.support.generated import generated


@pytest.fixture
def engine():
    engine = sa.create_engine("sqlite://")
    generated(SPEC).Marker.metadata.create_all(engine)
    yield engine
    engine.dispose()


def block(session):
    package = generated(SPEC)
    return package.deduplicate_credit(session, package.MessageKey(message_id="a"))


def test_only_the_current_scoped_session_is_watched(engine):
    factory = sessionmaker(engine)
    scoped = scoped_session(factory)
    with pytest.raises(generated(SPEC).AtomicityError), block(scoped):
        assert not factory().dispatch.before_commit
        scoped.commit()
    assert not scoped().dispatch.before_commit
    scoped.remove()


@pytest.mark.parametrize("mode", ["create_savepoint", "rollback_only"])
def test_session_inside_a_test_transaction(engine, mode):
    for _ in range(2):
        with engine.connect() as connection:
            connection.exec_driver_sql("BEGIN")
            for expected in (True, False):
                with (
                    Session(connection, join_transaction_mode=mode) as session,
                    session.begin(),
                    block(session) as is_new,
                ):
                    assert is_new is expected


def test_in_memory_database_survives_an_aborted_transaction(engine):
    with Session(engine) as session, pytest.raises(generated(SPEC).AtomicityError), block(session):
        session.connection().commit()
    with Session(engine) as session, block(session) as is_new:
        assert is_new


def test_in_memory_database_survives_although_its_connection_is_shared(engine):
    with engine.connect(), Session(engine) as session, pytest.raises(generated(SPEC).AtomicityError), block(session):
        session.connection().commit()
    with Session(engine) as session, block(session) as is_new:
        assert is_new


@pytest.mark.parametrize("autobegin", [False, True])
def test_session_that_cannot_begin_again_does_not_hide_the_blocks_error(engine, autobegin):
    with pytest.raises(Rejected), Session(engine, autobegin=autobegin) as session, session.begin(), block(session):
        session.rollback()
        raise Rejected


def test_wrong_calls_are_explained():
    with pytest.raises(TypeError, match="as is_new"):
        bool(block(Session()))
    with pytest.raises(TypeError, match="`api: sync` needs a Session"):
        block(sessionmaker())
    with pytest.raises(TypeError, match="must be of type MessageKey"):
        generated(SPEC).deduplicate_credit(Session(), "a")


@pytest.mark.parametrize("is_proxied", [False, True])
def test_purge_leaves_the_current_scoped_session_alone(engine, is_proxied):
    scoped = scoped_session(sessionmaker(engine))
    transaction = scoped.begin()
    assert generated(SPEC).purge(LocalProxy(lambda: scoped) if is_proxied else scoped).rows == 0
    assert transaction.is_active
    scoped.remove()


def test_commit_listeners_can_distinguish_the_block_from_the_commit(engine):
    nested = []
    with Session(engine) as session:
        sa.event.listen(session, "after_commit", lambda _: nested.append(session.in_nested_transaction()))
        with session.begin(), block(session):
            pass
    assert nested == [True, False]
