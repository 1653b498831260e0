"""Publishes a message through the caller's session."""

from collections.abc import Mapping
from typing import Any, cast
from uuid import UUID, uuid4

from sqlalchemy.ext.asyncio import AsyncSession, async_scoped_session

from ...outbox.definition import Outbox
from ...outbox.writing import build_row, insert_row

AnySession = AsyncSession | async_scoped_session[Any]


async def add_message(
    outbox: Outbox,
    session: AnySession,
    message: object,
    message_id: UUID | None,
    headers: Mapping[str, str] | None,
) -> UUID:
    """Validate a message, add it to the outbox, and return its id."""
    current = cast("object", session)
    if isinstance(session, async_scoped_session):
        current = session()
    if not isinstance(current, AsyncSession):
        found = type(session).__name__
        raise TypeError(f"session must be of type AsyncSession, got {found}")
    if message_id is None:
        message_id = uuid4()
    row = build_row(outbox, message, message_id, headers)
    await current.run_sync(insert_row, outbox, row)
    return message_id
