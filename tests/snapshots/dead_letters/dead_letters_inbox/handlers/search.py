"""The handler of the search consumer."""

from collections.abc import Mapping

from sqlalchemy.orm import Session


def handle(session: Session, message: Mapping[str, object]) -> None:
    """Apply the message through `session`. This handler must be idempotent.

    No marker is stored, so it runs for duplicates too. Assign absolute values
    (`SET status = :status`), and upsert rows on a key from the message. Never increment
    a value or insert a row with a new id. See `inboxgen explain natural`.

    Do not commit: the caller does. An exception rolls back the whole transaction, and
    the message can be retried. To recover from a failed statement, wrap it in
    `with session.begin_nested():`.

    On SQLite, every other writer waits until this returns.

    To get a typed message, see `inboxgen explain docs/handlers.md#typed-messages`.
    """
    raise NotImplementedError("search does not handle its messages yet")
