"""Finds the stored requests that repeat an event which has failed before."""

from collections.abc import Sequence
from contextlib import suppress
from typing import Any

import sqlalchemy as sa

from ...dead_letters.delivery_rows import has_body_of, identities_of
from ...dead_letters.store import DeadLetters
from ...decoding.decoder import Decoder
from ...decoding.delivery import Delivery
from ...support.queries import skip_uncommitted
from .table import MAX_ROWS


class EarlierFailures:
    """Looks for the dead letters and failing rows of the events in a request."""

    def __init__(self, letters: DeadLetters[Any], decoder: Decoder[Any]) -> None:
        self._letters = letters
        self._decoder = decoder
        identity = letters.column.identity
        self._select = skip_uncommitted(sa.select(identity), letters.table)
        is_listed = identity.in_(sa.bindparam("identities", expanding=True))
        self._select_listed = self._select.where(is_listed)

    def find(
        self, connection: sa.Connection, consumer: str, deliveries: Sequence[Delivery]
    ) -> list[bool]:
        """Return whether each delivery has such a row."""
        if self._decoder.runs_user_code:
            return [self._has_body(connection, consumer, one) for one in deliveries]
        by_delivery = [self._identities(consumer, one) for one in deliveries]
        wanted = [identity for some in by_delivery for identity in some]
        stored: set[bytes] = set()
        for start in range(0, len(wanted), MAX_ROWS):
            parameters = {"identities": wanted[start : start + MAX_ROWS]}
            stored.update(connection.scalars(self._select_listed, parameters))
        return [not stored.isdisjoint(some) for some in by_delivery]

    def _identities(self, consumer: str, delivery: Delivery) -> list[bytes]:
        with suppress(Exception):  # Handling the delivery reports it.
            return identities_of(self._letters, self._decoder, consumer, delivery)
        return []

    def _has_body(
        self, connection: sa.Connection, consumer: str, delivery: Delivery
    ) -> bool:
        condition = has_body_of(self._letters, self._decoder, consumer, delivery)
        return connection.scalar(self._select.where(condition).limit(1)) is not None
