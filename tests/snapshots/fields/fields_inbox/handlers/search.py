"""The handler of the search consumer."""

from sqlalchemy.orm import Session

from ..messages import InvoicePaid


def handle(session: Session, message: InvoicePaid) -> None:
    """Apply the message through `session`, in the same transaction as its marker.

    Only writes through `session` happen exactly once. An email could be sent twice.

    Do not commit: the caller does. An exception rolls back the whole transaction, and
    the message can be retried. To recover from a failed statement, wrap it in
    `with session.begin_nested():`.

    Outdated messages for the same `number` are skipped.
    Write the entity's whole state, not only what this message changed.

    On SQLite, every other writer waits until this returns.
    """
    raise NotImplementedError("search does not handle its messages yet")
