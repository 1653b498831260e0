"""Reads a dead letter's keys from its message, as the current spec defines them."""

from contextlib import suppress
from typing import TypeVar

from ..decoding.decoder import Decoder
from ..decoding.delivery import Delivery
from ..decoding.errors import Undecodable
from ..inbox.definition import Key
from .headers import stored_headers
from .letter import Letter, Row
from .store import DeadLetters

_K = TypeVar("_K", bound=Key)


def decode_keys(letters: DeadLetters[_K], decoder: Decoder[_K], row: Row) -> list[_K]:
    """Return the keys of the row's items, without those that cannot be decoded."""
    keys: list[_K] = []
    # The user's decoder can raise anything. A replay then runs no handler either.
    with suppress(Exception):
        delivery = Delivery(row["body"], stored_headers(row))
        if letters.identities.shares_body(delivery.headers):
            items = [decoder.item_of(delivery)]
        else:
            items = list(decoder.items_of(delivery))
        for item in items:
            with suppress(Undecodable):
                keys.append(decoder.key_of_sample(item))
    return keys


def as_resend(letters: DeadLetters[_K], decoder: Decoder[_K], letter: Letter) -> Letter:
    """Let a message find its dead letter from before the key was extended."""

    def is_stored_in(row: Row) -> bool:
        if keys := decode_keys(letters, decoder, row):
            return letter.key in keys
        return letter.key == letters.keys.stored_key(row)

    return letter._replace(is_stored_in=is_stored_in)
