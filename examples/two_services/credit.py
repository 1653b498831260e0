"""The handler of the orders service. It replaces the generated skeleton."""

from sqlalchemy import text
from sqlalchemy.orm import Session

from contracts import Credited

from ..messages import Paid
from ..outbox import publish


def handle(session: Session, message: Paid) -> None:
    """Credit the account. The update and the published message commit together."""
    credit = text("UPDATE account SET cents = cents + :cents WHERE name = :account")
    session.execute(credit, {"account": message.account, "cents": message.cents})
    publish(session, Credited(account=message.account, cents=message.cents))
