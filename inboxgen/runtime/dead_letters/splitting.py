"""Splits the dead letter of a whole delivery into one for each of its items."""

from collections.abc import Sequence

import sqlalchemy as sa

from .letter import Letter, Values
from .shared_bodies import share_body
from .status import DEAD
from .table import LetterTable


def split_letter(
    connection: sa.Connection,
    letters: LetterTable,
    identity: bytes,
    items: Sequence[Letter],
) -> list[int] | None:
    """Replace a dead letter with a row for each item, with its age, count and error.

    Returns the ids of the new rows, or None if the original row no longer exists.
    """
    # The UPDATE locks the row, so that concurrent replays do not both split it.
    connection.execute(letters.update(identity).values({letters.column.state: DEAD}))
    if letters.lock_row(connection, identity, ["id"]) is None:
        return None
    ids = [_copy_letter(connection, letters, identity, item) for item in items]
    connection.execute(letters.delete(identity))
    return ids


def _copy_letter(
    connection: sa.Connection, letters: LetterTable, original: bytes, item: Letter
) -> int:
    column = letters.column
    identity = item.unused_identity()
    replaced: Values = item.content | {
        column.identity: identity,
        column.fingerprint: None,
    }
    if item.prefix:
        share_body(connection, letters, item)
        replaced[column.body] = b""
    columns = [field for field in letters.table.c if field is not column.id]
    values = [
        sa.literal(replaced[field], field.type) if field in replaced else field
        for field in columns
    ]
    source = sa.select(*values).where(column.identity == original)
    connection.execute(sa.insert(letters.table).from_select(columns, source))
    find_copy = sa.select(column.id).where(column.identity == identity)
    copy_id: int = connection.execute(find_copy).scalar_one()
    return copy_id
