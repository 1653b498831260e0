"""Finds the dead letters whose type was added to `ignore` after they had failed."""

from collections.abc import Sequence
from contextlib import suppress
from typing import Any

import sqlalchemy as sa

from ...decoding.decoder import Decoder
from ..letter import Row, has_body
from .letters import Letters
from .replay_steps import delivery_of


def find_ignored(
    connection: sa.Connection,
    letters: Letters,
    decoder: Decoder[Any],
    ids: Sequence[int],
) -> dict[int, str]:
    """Return the type of each of these dead letters that its consumer ignores."""
    found: dict[int, str] = {}
    fields = letters.store.column.keys()
    for letter_id in ids:  # One at a time, because a body can be large.
        for row in filter(has_body, letters.select(connection, fields, [letter_id])):
            # Keep a row that cannot be read. A user's decoder can raise any error.
            with suppress(Exception):
                if types := _ignored_types(letters, decoder, row):
                    found[letter_id] = ", ".join(sorted(types))
    return found


def _ignored_types(letters: Letters, decoder: Decoder[Any], row: Row) -> set[str]:
    """Return the types of the row's messages, if its consumer ignores all of them."""
    store = letters.store
    delivery = delivery_of(row)
    if row["message_key"] or store.identities.shares_body(delivery.headers):
        items = [decoder.item_of(delivery)]
    else:  # The body may have failed before it was split.
        items = list(decoder.items_of(delivery))
    consumer = store.inbox.name_in_spec(row["consumer"])
    types = [decoder.ignored_types(consumer, item) for item in items]
    return {name for names in types for name in names} if all(types) else set()
