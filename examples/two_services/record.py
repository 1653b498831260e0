"""The handler of the ledger service. It replaces the generated skeleton."""

from sqlalchemy import text
from sqlalchemy.orm import Session

from contracts import Credited


def handle(session: Session, message: Credited) -> None:
    """Add an entry to the ledger."""
    entry = text("INSERT INTO entry (account, cents) VALUES (:account, :cents)")
    session.execute(entry, {"account": message.account, "cents": message.cents})
