"""Finds the markers that a dead letter's message may have under its former key.

After a column is added to the key, one message can have two keys: one with its true
value, and one with the backfill. Either can be the marker's, or the dead letter's.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

import sqlalchemy as sa

from ...decoding.decoder import Decoder
from ...operations.status.markers import Markers
from ...operations.status.state import KeyValues, LetterRow, MarkerRow
from ..decoded_keys import decode_keys
from ..letter import has_body
from .letters import ROWS_PER_QUERY, Letters


class _Search(NamedTuple):
    """The values that a related marker has, in some or all of the key's columns."""

    letter: LetterRow
    own_key: KeyValues
    values: KeyValues

    def finds(self, marker: MarkerRow) -> bool:
        return (
            marker.consumer == self.letter.consumer
            and marker.key != self.own_key
            and self.values.items() <= marker.key.items()
        )


class FormerKeys:
    """The lookup of an inbox whose key was extended. `backfills` is by column name."""

    def __init__(
        self,
        markers: Markers,
        letters: Letters,
        decoder: Decoder[Any],
        *,
        backfills: KeyValues,
    ) -> None:
        self._markers = markers
        self._letters = letters
        self._decoder = decoder
        self._backfills = backfills

    def find_markers(
        self, connection: sa.Connection, letters: Sequence[LetterRow]
    ) -> dict[int, list[MarkerRow]]:
        """Return the markers under a former key, by the id of their dead letter."""
        searches = [
            _Search(letter, key, values)
            for letter, key in self._with_keys(connection, letters)
            for values in self._related_values(letter, key)
            if values != key
        ]
        found: dict[int, list[MarkerRow]] = defaultdict(list)
        for start in range(0, len(searches), ROWS_PER_QUERY):
            batch = searches[start : start + ROWS_PER_QUERY]
            conditions = (self._markers.matches(search.values) for search in batch)
            markers = self._markers.read(connection, sa.or_(*conditions))
            for search in batch:
                found[search.letter.id].extend(filter(search.finds, markers))
        return found

    def _related_values(self, letter: LetterRow, key: KeyValues) -> Iterator[KeyValues]:
        keys = self._letters.store.keys
        known = {
            column.name: key[column.name]
            for field, column in zip(
                keys.fields, self._markers.key_columns, strict=True
            )
            if field not in letter.added_fields
        }
        if known:
            yield known  # A newer marker can have any value in the other columns.
        for columns in keys.former_columns:
            if former := {name: known[name] for name in columns if name in known}:
                yield {**self._backfills, **former}

    def _with_keys(
        self, connection: sa.Connection, letters: Sequence[LetterRow]
    ) -> Iterator[tuple[LetterRow, KeyValues]]:
        """Pair each dead letter with the keys under which a replay would claim it."""
        yield from ((letter, letter.key) for letter in letters if letter.key)
        keyless = {letter.id: letter for letter in letters if not letter.key}
        ids = list(keyless)
        fields = self._letters.store.column.keys()
        for start in range(0, len(ids), ROWS_PER_QUERY):
            batch = ids[start : start + ROWS_PER_QUERY]
            for row in filter(
                has_body, self._letters.select(connection, fields, batch)
            ):
                # The spec may have been fixed since the row was stored.
                for key in decode_keys(self._letters.store, self._decoder, row):
                    yield keyless[row["id"]], key.columns()
