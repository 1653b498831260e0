"""Joins the dead letters of messages with their markers."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from datetime import datetime

import sqlalchemy as sa

from ...operations.status.markers import Markers
from ...operations.status.messages import Messages
from ...operations.status.state import (
    HoldingRequest,
    KeyValues,
    LetterRow,
    MarkerRow,
    State,
    Status,
)
from ...support.queries import read_clock
from .letter_states import describe_letter, is_incomparable, letter_state
from .letters import ROWS_PER_QUERY, Letters

# See former_keys.py, which only an inbox whose key was extended has.
FindFormerMarkers = Callable[
    [sa.Connection, Sequence[LetterRow]], Mapping[int, Sequence[MarkerRow]]
]


class MessagesWithLetters(Messages):
    """The messages of an inbox that has a dead-letter table."""

    has_letters = True
    _nothing_stored = (
        "not applied: it was never delivered, or it was dropped, or its handler has "
        "not finished. Unless its type is ignored, its next delivery processes it."
    )

    def __init__(
        self,
        markers: Markers,
        letters: Letters,
        find_former_markers: FindFormerMarkers = lambda connection, letters: {},
    ) -> None:
        super().__init__(markers)
        self.letters = letters
        self._find_former_markers = find_former_markers

    def find_letters(
        self, connection: sa.Connection, ids: Sequence[int]
    ) -> list[Status]:
        """Return a status for each of the dead letters with these ids."""
        now = read_clock(connection)
        return self._join(connection, self.letters.read(connection, ids), now)

    def holding_requests(
        self, connection: sa.Connection, ids: Sequence[int]
    ) -> Mapping[int, Sequence[HoldingRequest]]:
        """Return the webhook requests that retry each of these dead letters."""
        return {}

    def summarize(self, consumer: str, statuses: Sequence[Status]) -> dict[str, object]:
        """Return the JSON object for one consumer's statuses of one key."""
        letters = [
            _summarize_letter(status.letter, status.state)
            for status in statuses
            if status.letter
        ]
        return super().summarize(consumer, statuses) | {"letters": letters}

    def _statuses(
        self,
        connection: sa.Connection,
        markers: Iterable[MarkerRow],
        key: KeyValues | None,
        now: datetime,
    ) -> list[Status]:
        letters = [
            row for row in self.letters.read(connection) if key in (None, row.key)
        ]
        with_letter = self._join(connection, letters, now)
        # The marker of a mismatch belongs to other content, which has its own state.
        covered = {
            status.marker.id
            for status in with_letter
            if status.marker and status.state is not State.MISMATCH
        }
        others = [marker for marker in markers if marker.id not in covered]
        return super()._statuses(connection, others, key, now) + with_letter

    def _describe_rows(self, status: Status) -> str:
        text = super()._describe_rows(status)
        return describe_letter(status.letter, status, text) if status.letter else text

    def _join(
        self, connection: sa.Connection, letters: Sequence[LetterRow], now: datetime
    ) -> list[Status]:
        pairs = list(zip(letters, self._markers_of(connection, letters), strict=True))
        # A row has no fingerprint if its worker crashed or its body was undecodable.
        # It has an outdated one if the fields have changed since.
        ids = [letter.id for letter, marker in pairs if is_incomparable(letter, marker)]
        computed = self.letters.compute_fingerprints(connection, ids)
        former_markers = self._find_former_markers(connection, letters)
        statuses: list[Status] = []
        for stored, marker in pairs:
            letter = stored._replace(
                fingerprint=computed.get(stored.id, stored.fingerprint)
            )
            state = letter_state(letter, marker, now)
            former = former_markers.get(letter.id, ())
            statuses.append(
                Status(letter.consumer, letter.key, marker, letter, state, now, former)
            )
        return statuses

    def _markers_of(
        self, connection: sa.Connection, letters: Sequence[LetterRow]
    ) -> list[MarkerRow | None]:
        """Look up each letter's marker. SQL cannot join on a key stored as JSON."""
        conditions = [
            self.markers.matches(letter.key)
            & (self.markers.consumer == letter.consumer)
            for letter in letters
            if letter.key
        ]
        found: dict[tuple[object, ...], MarkerRow] = {}
        for start in range(0, len(conditions), ROWS_PER_QUERY):
            condition = sa.or_(*conditions[start : start + ROWS_PER_QUERY])
            for marker in self.markers.read(connection, condition):
                found[self._join_key(marker.consumer, marker.key)] = marker
        return [
            (
                found.get(self._join_key(letter.consumer, letter.key))
                if letter.key
                else None
            )
            for letter in letters
        ]

    def _join_key(self, consumer: str, key: KeyValues) -> tuple[object, ...]:
        return (consumer, *(key[column.name] for column in self.markers.key_columns))


def _summarize_letter(letter: LetterRow, state: State) -> dict[str, object]:
    return {
        "id": letter.id,
        "status": state,
        "state": letter.state,
        "reason": letter.reason,
        "attempts": letter.attempts,
        "retries": letter.retries or 0,
        "first_at": letter.first_at,
    }
