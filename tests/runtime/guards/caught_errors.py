"""Handlers that catch database errors, with and without savepoints."""

from contextlib import nullcontext, suppress
from threading import Event, Thread

import pytest
from sqlalchemy import insert, inspect, text, update
from sqlalchemy.exc import DBAPIError
from sqlalchemy.orm import Session

from tests.runtime.guards import handlers
from tests.runtime.guards.delivery import Counter, DeliveryResult, apply
from tests.support import shop


def _nested(session: Session, message: str) -> None:
    apply(session, message)
    with suppress(DBAPIError), session.begin_nested():
        handlers.violate(session)


def _nested_twice(session: Session, message: str) -> None:
    with session.begin_nested():
        _nested(session, message)


def _nested_outer(session: Session, message: str) -> None:
    apply(session, message)
    with suppress(DBAPIError), session.begin_nested(), session.begin_nested():
        handlers.violate(session)


def _nested_flush(session: Session, message: str) -> None:
    apply(session, message)
    with suppress(DBAPIError), session.begin_nested():
        session.add_all([handlers.Order(number=handlers.TAKEN), handlers.Order(number=handlers.TAKEN)])


def _nested_and_released(session: Session, message: str) -> None:
    with session.begin_nested():
        apply(session, message)


def _nested_by_connection(session: Session, message: str) -> None:
    apply(session, message)
    savepoint = session.connection().begin_nested()
    try:
        handlers.violate(session)
    except DBAPIError:
        savepoint.rollback()


def _raw_savepoint(session: Session, message: str) -> None:
    apply(session, message)
    session.execute(text("SAVEPOINT a_try"))
    try:
        handlers.violate(session)
    except DBAPIError:
        session.execute(text("ROLLBACK TO SAVEPOINT a_try"))


def _raw_savepoint_short(session: Session, message: str) -> None:
    apply(session, message)
    session.execute(text("savepoint a_try"))
    try:
        handlers.violate(session)
    except DBAPIError:
        session.execute(text("rollback to a_try;"))
        session.execute(text("release savepoint a_try"))


def _rolled_back_by_choice(session: Session, message: str) -> None:
    apply(session, message)
    savepoint = session.begin_nested()
    apply(session, message)
    savepoint.rollback()


def _left_open(session: Session, message: str) -> None:
    session.begin_nested()
    apply(session, message)


def after_a_long_comment(session: Session, message: str) -> None:
    """Use comments on which an ambiguous regular expression would backtrack exponentially."""
    apply(session, message)
    with suppress(DBAPIError), session.begin_nested():
        session.execute(text(f"--{'-' * 200}\n/* {'*' * 200} */ SELECT 1"))
        handlers.violate(session)


ALLOWED = [
    _nested,
    _left_open,
    after_a_long_comment,
    _nested_twice,
    _nested_outer,
    _nested_flush,
    _nested_and_released,
    _nested_by_connection,
    _raw_savepoint,
    _raw_savepoint_short,
    _rolled_back_by_choice,
]


def missing_table(session: Session, message: str) -> None:
    apply(session, message)
    assert not inspect(session.connection()).has_table("missing")


def deadlocked(counter: Counter, *, in_savepoint: bool, swallowed: bool = True) -> DeliveryResult:
    """Deliver to a handler that hits a MariaDB deadlock (1213), which rolls back the whole transaction."""
    rows = [f"{counter.message} {row}" for row in "ab"]
    with counter.engine.begin() as connection:
        for row in rows:
            connection.execute(insert(shop.orders).values(number=row))
    has_first, may_continue = Event(), Event()

    def touch(row: str) -> object:
        return update(shop.orders).where(shop.orders.c.number == row).values(number=row)

    def rival() -> None:
        with counter.engine.connect() as connection:
            # The transaction with fewer changes becomes the victim.
            for _ in range(100):
                connection.execute(shop.credit("a rival's"))
            connection.execute(update(shop.orders).where(shop.orders.c.number == rows[1]).values(number=rows[1] + "'"))
            has_first.set()
            may_continue.wait()
            connection.execute(update(shop.orders).where(shop.orders.c.number == rows[0]).values(number=rows[0] + "'"))
            connection.rollback()

    def handle(session: Session, message: str) -> None:
        apply(session, message)
        session.execute(shop.credit("before"))
        session.execute(text("SELECT number FROM orders WHERE number = :row FOR UPDATE"), {"row": rows[0]})
        has_first.wait()
        may_continue.set()
        select = text("SELECT number FROM orders WHERE number = :row FOR UPDATE")
        with pytest.raises(DBAPIError, match=r"1213|1305") if swallowed else nullcontext():
            if in_savepoint:
                with session.begin_nested():
                    session.execute(select, {"row": rows[1]})
            else:
                session.execute(select, {"row": rows[1]})
        session.connection().execute(shop.credit(message))

    thread = Thread(target=rival)
    thread.start()
    try:
        return counter.deliver(handle)
    finally:
        may_continue.set()
        thread.join()
