"""Handlers that misbehave for one message of a batch."""

from sqlalchemy import event
from sqlalchemy.orm import Session

from tests.runtime.batches.shop import Handler, apply
from tests.runtime.guards.raw_driver import execute_raw


def only(faulty: Handler, number: int = 4) -> Handler:
    """Return a handler that misbehaves for one message only."""

    def handle(session: Session, message: str) -> None:
        (faulty if message.endswith(f" {number}") else apply)(session, message)

    return handle


def roll_back_between_raw_writes(session: Session, message: str) -> None:
    execute_raw(session, f"INSERT INTO credits (message) VALUES ('{message}')")
    if message.endswith(" 4"):
        execute_raw(session, "ROLLBACK")


def commit_for_good(session):
    """Commit on MariaDB's driver, and keep the hold from deleting the markers, as a missing privilege would."""
    refusals = [PermissionError("DELETE command denied")]

    @event.listens_for(session.get_bind(), "before_cursor_execute", named=True)
    def refuse_once(statement, **_):
        if refusals and statement.startswith("DELETE"):
            raise refusals.pop()

    session.connection().connection.cursor().execute("COMMIT")
