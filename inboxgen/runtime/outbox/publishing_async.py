"""Publishes a message through the caller's session."""

from collections.abc import Mapping
from uuid import UUID, uuid4

from ..sessions.factories_async import AnySession, current_session
from .definition import Outbox
from .writing import build_row, insert_row


async def add_message(
    outbox: Outbox,
    session: AnySession,
    message: object,
    message_id: UUID | None,
    headers: Mapping[str, str] | None,
) -> UUID:
    """Validate a message, add it to the outbox, and return its id."""
    current = current_session(session)
    if message_id is None:
        message_id = uuid4()
    row = build_row(outbox, message, message_id, headers)
    await current.run_sync(insert_row, outbox, row)
    return message_id
