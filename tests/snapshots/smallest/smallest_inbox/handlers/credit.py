"""The handler of the credit consumer."""

from collections.abc import Mapping

from sqlalchemy.orm import Session


def handle(session: Session, message: Mapping[str, object]) -> None:
    """Apply the message through `session`, in the same transaction as its marker.

    Only writes through `session` happen exactly once. An email could be sent twice.

    Do not commit: the caller does. An exception rolls back the whole transaction, and
    the message can be retried. To recover from a failed statement, wrap it in
    `with session.begin_nested():`.

    Other messages may be processed concurrently. Update totals in SQL
    (`SET paid = paid + :amount`). Or call `session.flush()`, and then read the
    row with `with_for_update=True, populate_existing=True`.

    On SQLite, every other writer waits until this returns.

    To get a typed message, see `inboxgen explain docs/handlers.md#typed-messages`.
    """
    raise NotImplementedError("credit does not handle its messages yet")
