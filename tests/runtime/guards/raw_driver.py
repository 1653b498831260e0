"""Ways to end a transaction without SQLAlchemy's knowledge. They also work inside `AsyncSession.run_sync`."""

from collections.abc import Callable
from typing import Any

import pytest
from sqlalchemy import exc, text
from sqlalchemy.orm import Session


def execute_raw(session: Session, sql: str) -> None:
    cursor: Any = session.connection().connection.cursor()
    cursor.execute(sql)
    if cursor.description:
        cursor.fetchall()
    cursor.close()


def roll_back_by_method(session: Session) -> None:
    session.connection().connection.rollback()


def roll_back_by_statement(session: Session) -> None:
    execute_raw(session, "ROLLBACK")


def roll_back_by_conflict(session: Session) -> None:
    """Make SQLite end the transaction, by inserting the markers again."""
    with pytest.raises(exc.IntegrityError):
        session.execute(text("INSERT OR ROLLBACK INTO inbox SELECT * FROM inbox"))


def then_select(roll_back: Callable[[Session], None]) -> Callable[[Session], None]:
    """Add a raw query, for which most drivers begin a new transaction."""

    def restart(session: Session) -> None:
        roll_back(session)
        execute_raw(session, "SELECT 1")

    return restart


ROLLBACKS = {
    "method": roll_back_by_method,
    "statement": roll_back_by_statement,
    "method, select": then_select(roll_back_by_method),
    "statement, select": then_select(roll_back_by_statement),
}
