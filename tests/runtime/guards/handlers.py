"""Handlers that apply the effect and then break atomicity in different ways."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import nullcontext, suppress
from datetime import UTC, datetime

from sqlalchemy import insert, text
from sqlalchemy.exc import DBAPIError
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column

from tests.runtime.guards.delivery import Counter, Handler, apply
from tests.support import shop

TAKEN = "an order number that is taken"
NOW = datetime(2026, 1, 1, tzinfo=UTC)


class _Base(DeclarativeBase):
    pass


class Order(_Base):
    """An ORM mapping of the orders table, so that a violation is raised at flush."""

    __tablename__ = "orders"
    id: Mapped[int] = mapped_column(primary_key=True)
    number: Mapped[str]


def after_applying(act: Callable[[Session], object]) -> Handler:
    """Return a handler that applies the effect and then runs the action."""

    def handle(session: Session, message: str) -> None:
        apply(session, message)
        act(session)

    return handle


def sending(sql: str) -> Handler:
    """Return a handler that executes a statement with `text`."""
    return after_applying(lambda session: session.execute(text(sql)))


def sending_raw(sql: str) -> Handler:
    """Return a handler that passes a statement to the driver unchanged."""
    return after_applying(lambda session: session.connection().exec_driver_sql(sql))


def violate(session: Session) -> None:
    """Violate a unique key of the shop."""
    for _ in range(2):
        session.execute(insert(shop.orders).values(number=TAKEN))


def _swallow(act: Callable[[Session], object]) -> Handler:
    def swallowed(session: Session) -> None:
        with suppress(DBAPIError):
            act(session)

    return after_applying(swallowed)


def _flush_swallowed(session: Session) -> None:
    session.add_all([Order(number=TAKEN), Order(number=TAKEN)])
    with suppress(DBAPIError):
        session.flush()


def _late_savepoint(session: Session) -> None:
    """Set a savepoint after the failure, which rolling back to it cannot undo."""
    with suppress(DBAPIError):
        violate(session)
    with suppress(DBAPIError):
        session.execute(text("SAVEPOINT late"))
        session.execute(text("ROLLBACK TO SAVEPOINT late"))


def _unseen(session: Session) -> None:
    """Cause an error on the driver's cursor, where SQLAlchemy does not see it."""
    cursor = session.connection().connection.cursor()
    with suppress(Exception):
        cursor.execute("SELECT no_such_column")


def _swallow_and_continue(session: Session) -> None:
    with suppress(DBAPIError):
        violate(session)
    with suppress(DBAPIError):  # PostgreSQL's 25P02
        apply(session, "more")


swallow = _swallow(violate)
swallow_and_continue = after_applying(_swallow_and_continue)
swallow_flush = after_applying(_flush_swallowed)
swallow_before_a_savepoint = after_applying(_late_savepoint)
swallow_unseen = after_applying(_unseen)

commit = after_applying(lambda session: session.commit())


def commit_and_swallow(session: Session, message: str) -> None:
    """Commit, and swallow the guard's error."""
    apply(session, message)
    with suppress(Exception):
        session.commit()


def roll_back_and_apply(session: Session, message: str) -> None:
    """Roll back, and apply the effect in a new transaction that has no marker."""
    session.rollback()
    apply(session, message)


def write_marker(counter: Counter, *, by_flush: bool = False, swallow: bool = True) -> Handler:
    """Return a handler that inserts the same marker as the claim."""
    marker = counter.package.Marker
    row = {"message_id": counter.message, "consumer": "credit", "received_at": NOW}

    def handle(session: Session, message: str) -> None:
        apply(session, message)
        with suppress(DBAPIError) if swallow else nullcontext():
            if by_flush:
                session.add(marker(**row))
                session.flush()
            else:
                session.execute(insert(marker).values(**row))

    return handle


COMMITS: dict[str, Handler] = {
    "session": commit,
    "session, swallowed": commit_and_swallow,
    "connection": after_applying(lambda session: session.connection().commit()),
}
ROLLBACKS: dict[str, Handler] = {
    "session": after_applying(lambda session: session.rollback()),
    "connection": after_applying(lambda session: session.connection().rollback()),
    "close": after_applying(lambda session: session.close()),
}
SWALLOWS: dict[str, Handler] = {
    "statement": swallow,
    "statement, and more after it": swallow_and_continue,
    "flush": swallow_flush,
    "savepoint too late": swallow_before_a_savepoint,
}
