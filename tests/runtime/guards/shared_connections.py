"""Deliver messages on a session or a connection that other code also uses."""

from contextlib import suppress
from dataclasses import replace
from uuid import uuid4

from sqlalchemy import create_engine, text
from sqlalchemy.orm import Session, scoped_session, sessionmaker
from sqlalchemy.pool import StaticPool

from tests.runtime.guards.delivery import PROCESSED, Counter, DeliveryResult, Handler, apply
from tests.runtime.guards.handlers import after_applying
from tests.support import shop


def with_one_connection(counter: Counter) -> Counter:
    """Create an in-memory database whose sessions all share one connection."""
    engine = create_engine("sqlite://", poolclass=StaticPool, connect_args={"check_same_thread": False})
    counter.package.models.Base.metadata.create_all(engine)
    shop.metadata.create_all(engine)
    return replace(counter, engine=engine)


def nested_in_one_session(counter: Counter) -> DeliveryResult:
    """Nest a delivery in another one's scoped session, where it would commit both; return the inner result."""
    sessions = scoped_session(sessionmaker(counter.engine))
    other = replace(counter, message=uuid4().hex)
    inner: list[DeliveryResult] = []

    def handler(session: Session, message: str) -> None:
        inner.append(other.deliver(sessions=sessions))  # type: ignore[arg-type]
        apply(session, message)

    counter.deliver(handler, sessions=sessions)  # type: ignore[arg-type]
    return other.result(inner[0].status)


def session_with_earlier_work(counter: Counter) -> DeliveryResult:
    """Deliver with a session that has uncommitted work, which would be committed or lost with the delivery."""
    with Session(counter.engine) as session:
        session.execute(text("SELECT 1"))
        return counter.deliver(sessions=lambda: session)  # type: ignore[arg-type]


def commit_from_other_session(counter: Counter) -> DeliveryResult:
    """Deliver to a handler that commits a second session on the shared connection."""

    def handler(session: Session, message: str) -> None:
        with suppress(Exception), Session(counter.engine) as other_session:
            other_session.execute(shop.credit(message))
            other_session.commit()
        raise LookupError(message)

    return counter.deliver(handler)


def close_other_session(counter: Counter) -> DeliveryResult:
    """Deliver to a handler that closes a second session on the shared connection, rolling back the marker."""

    def handler(session: Session, message: str) -> None:
        with Session(counter.engine) as other_session:
            other_session.execute(text("SELECT 1"))
        apply(session, message)

    return counter.deliver(handler)


def joined_to_a_transaction(counter: Counter, mode: str = "conditional_savepoint") -> DeliveryResult:
    """Deliver with a session that joined an outer transaction, which is rolled back afterwards."""
    with counter.engine.connect() as connection:
        connection.begin()
        connection.execute(shop.credit("another"))  # sqlite3 begins a transaction only on a write
        result = counter.deliver(sessions=sessionmaker(connection, join_transaction_mode=mode))  # type: ignore[call-overload]
        connection.rollback()
    return counter.result(result.status, result.error)


def _commit_and_close(session: Session) -> None:
    with suppress(Exception), session:
        session.commit()


def _close_after_a_commit(session: Session) -> None:
    with suppress(Exception):
        session.commit()
    session.close()


def _commit_connection(session: Session) -> None:
    connection = session.connection()
    with suppress(Exception):
        connection.commit()
    session.close()


GIVE_BACK: dict[str, Handler] = {
    "with": after_applying(_commit_and_close),
    "close": after_applying(_close_after_a_commit),
    "connection": after_applying(_commit_connection),
    "close alone": after_applying(Session.close),
    "invalidate": after_applying(Session.invalidate),
}


def in_a_pool_of_one(counter: Counter, way: str) -> DeliveryResult:
    """Return what a rejected delivery has committed after the next one has reused its connection."""
    engine = create_engine(counter.engine.url, pool_size=1, max_overflow=0)
    sessions = sessionmaker(engine)
    try:
        result = counter.deliver(GIVE_BACK[way], sessions=sessions)
        assert replace(counter, message=uuid4().hex).deliver(sessions=sessions) == PROCESSED
        return counter.result(result.status)
    finally:
        engine.dispose()
