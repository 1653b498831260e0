# Derived from the module of the same name in inboxgen's runtime/aio/. Do not edit.
"""Publishes a message through the caller's session."""

from collections.abc import Mapping
from typing import Any, cast
from uuid import UUID, uuid4

from sqlalchemy.orm import Session, scoped_session

from ...outbox.definition import Outbox
from ...outbox.writing import build_row, insert_row

AnySession = Session | scoped_session[Any]


def add_message(
    outbox: Outbox,
    session: AnySession,
    message: object,
    message_id: UUID | None,
    headers: Mapping[str, str] | None,
) -> UUID:
    """Validate a message, add it to the outbox, and return its id."""
    current = cast("object", session)
    if isinstance(session, scoped_session):
        current = session()
    if not isinstance(current, Session):
        found = type(session).__name__
        raise TypeError(f"session must be of type Session, got {found}")
    if message_id is None:
        message_id = uuid4()
    row = build_row(outbox, message, message_id, headers)
    insert_row(current, outbox, row)
    return message_id
