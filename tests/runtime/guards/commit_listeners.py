"""Deliver messages in applications whose listeners act around the commit."""

from contextlib import suppress

from sqlalchemy import Connection, event, text
from sqlalchemy.exc import DBAPIError
from sqlalchemy.orm import Session, SessionTransaction, sessionmaker

from tests.runtime.guards.delivery import Counter, DeliveryResult


def hidden_at_commit(counter: Counter) -> DeliveryResult:
    """Deliver with an engine listener that swallows an error after the guard's pre-commit check."""

    def audit(connection: Connection) -> None:
        with suppress(DBAPIError):
            connection.execute(text("INSERT INTO no_such_table VALUES (1)"))

    event.listen(counter.engine, "commit", audit)
    try:
        return counter.deliver()
    finally:
        event.remove(counter.engine, "commit", audit)


def working_after_the_commit(counter: Counter) -> DeliveryResult:
    """Deliver with a listener that reads in a new transaction after the commit."""
    sessions = sessionmaker(counter.engine)

    @event.listens_for(sessions, "after_transaction_end")
    def audit(session: Session, transaction: SessionTransaction) -> None:
        if transaction.parent is None and not counts:
            counts.append(session.scalar(text("SELECT count(*) FROM credits")))

    counts: list[int] = []
    result = counter.deliver(sessions=sessions)
    assert counts
    return result


def committing_before_the_commit(counter: Counter) -> DeliveryResult:
    """Deliver with a listener that commits through Core just before the session commits."""

    def commit(session: Session) -> None:
        if not session.in_nested_transaction():  # releasing a savepoint also fires commit events
            with session.begin_nested():
                session.execute(text("SELECT 1"))
            session.connection().commit()

    sessions = sessionmaker(counter.engine, class_=type("Listened", (Session,), {}))
    event.listen(sessions.class_, "before_commit", commit)
    return counter.deliver(sessions=sessions)
