"""Deliveries whose session or connection is shared through a factory, a pool or another delivery."""

import sqlite3
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from uuid import uuid4

import pytest
from sqlalchemy import Engine, create_engine, event, text
from sqlalchemy.orm import Session, sessionmaker
from sqlalchemy.pool import QueuePool, StaticPool

from tests.runtime.guards.delivery import DUPLICATE, PROCESSED, Counter, DeliveryResult, apply, rolled_back
from tests.runtime.guards.handlers import after_applying
from tests.runtime.guards.shared_connections import (
    GIVE_BACK,
    close_other_session,
    commit_from_other_session,
    in_a_pool_of_one,
    joined_to_a_transaction,
    nested_in_one_session,
    session_with_earlier_work,
    with_one_connection,
)
from tests.support import shop
from tests.support.features import find_marker
from tests.support.generated import SYNC, generated
from tests.support.library import runtime_module


@pytest.fixture
def in_memory(counter_on: Callable[..., Counter]) -> Counter:
    """Provide a new message in an in-memory database."""
    return with_one_connection(counter_on("sqlite"))


def test_sequential_deliveries_can_share_one_connection(in_memory: Counter) -> None:
    assert [in_memory.deliver(), in_memory.deliver()] == [PROCESSED, DUPLICATE]


def test_nested_delivery_in_the_same_transaction_is_rejected(in_memory: Counter) -> None:
    """The inner commit would commit the outer marker, even if the outer handler then failed."""
    other = replace(in_memory, message=uuid4().hex)

    def handler(session: Session, message: str) -> None:
        inner = other.deliver()
        assert inner.status == "AtomicityError"
        assert inner.error
        raise inner.error

    assert in_memory.deliver(handler) == rolled_back()
    in_memory.assert_intact()


@pytest.mark.parametrize("copied_for", [(), ("delivery",), ("other",), ("delivery", "other")], ids=" and ".join)
def test_commit_by_a_connection_without_a_statement_is_rejected(in_memory: Counter, copied_for: tuple[str]) -> None:
    """The copies that `execution_options()` makes of an engine share its pool."""
    own, other = (
        in_memory.engine.execution_options(logging_token=name) if name in copied_for else in_memory.engine
        for name in ("delivery", "other")
    )
    with other.connect() as connection:
        handler = after_applying(lambda _: connection.begin().commit())
        result = in_memory.deliver(handler, sessions=sessionmaker(own))
    assert result == rolled_back()
    # SQLite rejects the commit too, but the delivery would then have to explain SQLite's error.
    assert result.error and result.error.__context__ is None


def test_only_one_of_two_deliveries_that_start_together_gets_the_connection(
    in_memory: Counter, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Another thread or task takes the connection after this delivery has found it free."""
    module = runtime_module(in_memory.package, "claims.hold")
    rivals = []

    def switch_to_rival(inbox: object, dialect: object) -> object:
        monkeypatch.undo()
        rivals.append(module.hold_on(inbox, other))
        return module.hold_class(inbox, dialect)

    with in_memory.engine.connect() as other:
        monkeypatch.setattr(module, "hold_class", switch_to_rival)
        with pytest.raises(in_memory.package.AtomicityError, match="in another delivery's transaction"):
            in_memory.package.runtime.consume(sessionmaker(in_memory.engine), "credit", in_memory.key, "", apply)
        assert [module.hold_of(other)] == rivals
    in_memory.assert_intact()


def test_nested_delivery_in_the_same_session_is_rejected(counter: Counter) -> None:
    assert nested_in_one_session(counter) == rolled_back()
    # The rejection left the outer delivery's transaction alone, so that one committed.
    assert counter.deliver() == DeliveryResult("DUPLICATE", 1, 1)


def test_session_with_uncommitted_work_is_rejected(counter: Counter) -> None:
    result = session_with_earlier_work(counter)
    assert result == rolled_back()
    assert "already" in str(result.error)
    counter.assert_intact()


def test_other_session_cannot_commit_the_marker(in_memory: Counter) -> None:
    assert commit_from_other_session(in_memory) == rolled_back("LookupError")
    in_memory.assert_intact()


def test_other_connection_cannot_commit_the_marker_without_a_statement(in_memory: Counter) -> None:
    """No listener for statements, for sessions or on the delivery's Connection would see this commit."""

    def handler(session: Session, message: str) -> None:
        with in_memory.engine.connect() as other_connection:
            other_connection.begin().commit()

    assert in_memory.deliver(handler) == rolled_back()
    in_memory.assert_intact()


def test_other_session_cannot_commit_just_before_the_delivery(in_memory: Counter) -> None:
    """That would commit the marker and the effect, and leave nothing for the delivery's own commit."""
    sessions = sessionmaker(in_memory.engine)

    @event.listens_for(sessions, "before_commit")
    def audit(session: Session) -> None:
        with suppress(Exception), Session(in_memory.engine) as other_session:
            other_session.execute(text("SELECT 1"))
            other_session.commit()

    assert in_memory.deliver(sessions=sessions) == rolled_back()
    in_memory.assert_intact()


def test_lookup_inside_another_delivery_is_rejected(in_memory: Counter) -> None:
    """It would see an uncommitted marker, which may still be rolled back."""

    def handler(session: Session, message: str) -> None:
        find_marker(in_memory.package, sessionmaker(in_memory.engine), "credit", in_memory.key)

    assert in_memory.deliver(handler) == rolled_back()
    in_memory.assert_intact()


def test_lookup_through_a_shared_cache_is_rejected(counter_on: Callable[..., Counter]) -> None:
    """At READ UNCOMMITTED, SQLite's shared cache exposes other connections' uncommitted rows."""
    package = generated(SYNC.replace("consumers: [credit, email]", "consumers: {credit: {fast_path: true}, email: {}}"))
    url = f"sqlite:///file:{uuid4().hex}?mode=memory&cache=shared&uri=true"
    engine = create_engine(url, isolation_level="READ UNCOMMITTED", poolclass=QueuePool)
    counter = replace(counter_on("sqlite", package), engine=engine)
    package.models.Base.metadata.create_all(engine)
    shop.metadata.create_all(engine)

    def handler(session: Session, message: str) -> None:
        package.consume_credit(sessionmaker(engine), counter.key, {})

    assert counter.deliver(handler) == rolled_back()


def test_rollback_by_closing_another_session_is_detected(in_memory: Counter) -> None:
    assert close_other_session(in_memory) == rolled_back()
    in_memory.assert_intact()


@pytest.mark.parametrize(
    ("mode", "result"),
    [
        ("conditional_savepoint", rolled_back()),
        ("rollback_only", rolled_back()),
        ("create_savepoint", rolled_back()),
        ("control_fully", rolled_back()),  # its commit would commit the whole outer transaction
    ],
)
def test_session_that_joined_a_transaction(counter: Counter, mode: str, result: DeliveryResult) -> None:
    assert joined_to_a_transaction(counter, mode) == result


def test_nested_delivery_to_another_package_is_rejected(in_memory: Counter) -> None:
    other = replace(in_memory, package=generated(SYNC + "table: other_inbox\n"))
    other.package.models.Base.metadata.create_all(in_memory.engine)

    def deliver_other(_: Session) -> None:
        with pytest.raises(other.package.AtomicityError):
            other.package.runtime.consume(sessionmaker(other.engine), "credit", other.key, other.message, apply)

    assert in_memory.deliver(after_applying(deliver_other)) == rolled_back()
    in_memory.assert_intact()


def test_two_phase_sessions_are_rejected(counter: Counter) -> None:
    result = counter.deliver(sessions=sessionmaker(counter.engine, twophase=True))
    assert result == rolled_back()
    assert "twophase=True" in str(result.error)
    counter.assert_intact()


@pytest.mark.parametrize("way", GIVE_BACK)
def test_returning_the_connection_to_the_pool_is_rejected(counter: Counter, way: str) -> None:
    """A rejected transaction must not stay open in the pool, where the next delivery would commit it."""
    assert in_a_pool_of_one(counter, way) == rolled_back()
    counter.assert_intact()


def test_sqlite3_autocommit_attribute_is_checked(in_memory: Counter) -> None:
    class Autocommitting(sqlite3.Connection):
        autocommit = True

    engine = _engine(Autocommitting)
    in_memory.package.models.Base.metadata.create_all(engine)
    shop.metadata.create_all(engine)
    assert replace(in_memory, engine=engine).deliver().status == "AtomicityError"


def _engine(factory: type[sqlite3.Connection]) -> Engine:
    return create_engine(
        "sqlite://", poolclass=StaticPool, connect_args={"factory": factory, "check_same_thread": False}
    )


@pytest.mark.parametrize("mode", ["conditional_savepoint", "rollback_only", "create_savepoint", "control_fully"])
def test_every_delivery_in_an_outer_transaction_is_rejected(counter: Counter, mode: str) -> None:
    """Its markers prove nothing, because the transaction can still be rolled back."""
    with counter.engine.connect() as connection, connection.begin() as batch:
        sessions = sessionmaker(connection, join_transaction_mode=mode)  # type: ignore[call-overload]
        for _ in range(3):
            with pytest.raises(counter.package.AtomicityError, match="is already in a transaction"):
                counter.package.runtime.consume(sessions, "credit", counter.key, counter.message, apply)
        batch.rollback()
    counter.assert_intact()
