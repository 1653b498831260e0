"""Stores a body once, for the dead letters of all of its items.

Only a user's decoder can split such a body, so each item needs the whole of it. The
body has a row of its own in the dead-letter table, and the items' rows have an empty
body. The identities of all these rows start with the same bytes, so the table's unique
index finds the body of an item, and the items of a body.
"""

import sqlalchemy as sa

from .letter import Letter
from .status import SHARED
from .table import LetterTable

PREFIX_LENGTH = 20
_SUFFIX_LENGTH = 12


def share_body(connection: sa.Connection, letters: LetterTable, item: Letter) -> None:
    """Store the body of an item, whose row must be written in this transaction."""
    identity = _body_identity(item.identity)
    # The lock keeps `release_body` waiting until it can see the item's row.
    if letters.lock_row(connection, identity, ["id"]) is not None:
        return
    column = letters.column
    now = letters.now(connection)
    # Without `raw_headers`, earlier releases neither replay nor delete this row.
    values = {
        column.identity: identity,
        column.consumer: item.consumer,
        column.state: SHARED,
        column.reason: SHARED,
        column.attempts: 0,
        column.first_at: now,
        column.last_at: now,
        column.headers: "{}",
        column.body: item.body,
        column.body_size: len(item.body),
    }
    connection.execute(letters.insert().values(values))


def read_shared_body(
    connection: sa.Connection, letters: LetterTable, identity: bytes
) -> bytes:
    """Return the body that a row shares, which is empty if it shares none."""
    is_body = letters.column.identity == _body_identity(identity)
    body: bytes | None = connection.scalar(
        sa.select(letters.column.body).where(is_body)
    )
    return body or b""


def shares_body_with(letters: LetterTable, identity: bytes) -> sa.ColumnElement[bool]:
    """Return the condition for the rows of all items that have the same body."""
    column = letters.column
    last = identity[:PREFIX_LENGTH] + b"\xff" * _SUFFIX_LENGTH
    return (column.identity > _body_identity(identity)) & (column.identity <= last)


def release_body(
    connection: sa.Connection, letters: LetterTable, identity: bytes
) -> None:
    """Delete a shared body, unless an item still needs it."""
    body = _body_identity(identity)
    # An UPDATE takes the lock on every database, including SQLite.
    connection.execute(letters.update(body).values({letters.column.attempts: 0}))
    items = sa.select(letters.column.id).where(shares_body_with(letters, identity))
    if connection.scalar(items.limit(1)) is None:
        connection.execute(letters.delete(body))


def release_bodies(connection: sa.Connection, letters: LetterTable) -> None:
    """Delete every shared body that no item needs."""
    column = letters.column
    query = sa.select(column.identity).where(~letters.is_message).order_by(column.id)
    for identity in connection.scalars(query).all():
        release_body(connection, letters, identity)


def _body_identity(identity: bytes) -> bytes:
    return identity[:PREFIX_LENGTH] + bytes(_SUFFIX_LENGTH)
