"""Finds the rows of a delivery and its items, without running the user's code."""

from contextlib import suppress
from typing import Any

import sqlalchemy as sa

from ..decoding.decoder import Decoder
from ..decoding.delivery import Delivery
from ..decoding.errors import Undecodable
from .shared_bodies import shares_body_with
from .store import DeadLetters


def identities_of(
    letters: DeadLetters[Any], decoder: Decoder[Any], consumer: str, delivery: Delivery
) -> list[bytes]:
    """Return the identity of each message's row. The decoder must be a built-in one."""
    stored_name = letters.stored_names[consumer]

    def identity_of(message: Delivery) -> bytes:
        key = decoder.key_of(decoder.item_of(message))
        return letters.identities.identity_of(stored_name, key, message.body, {})

    if not decoder.format.has_items:
        return [identity_of(delivery)]
    identities: list[bytes] = []
    for item in decoder.items_of(delivery):
        with suppress(Undecodable):  # an item without a key never reaches the handler
            identities.append(identity_of(item.delivery))
    return identities


def has_body_of(
    letters: DeadLetters[Any], decoder: Decoder[Any], consumer: str, delivery: Delivery
) -> sa.ColumnElement[bool]:
    """Return the condition for the rows of a delivery, whatever their keys are."""
    column = letters.column
    stored_name = letters.stored_names[consumer]
    has_body = (column.consumer == stored_name) & (column.body == delivery.body)
    has_body &= letters.is_outside_queue
    if not decoder.format.indexes_items:
        return has_body
    prefix = letters.identities.body_prefix(stored_name, delivery.body)
    return has_body | shares_body_with(letters, prefix)
