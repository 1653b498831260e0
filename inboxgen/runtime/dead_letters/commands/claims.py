"""Resolves the claim of a dead letter that is replayed or dropped."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any

import sqlalchemy as sa

from ...inbox.definition import Key
from ...inbox.markers import differ
from ...operations.status.claims import Claims
from ...operations.status.messages import Messages
from ...operations.status.state import DROPPED_WITHOUT_EFFECT, MarkerRow, State, Status
from ...support.queries import read_clock


@dataclass(frozen=True)
class LetterClaims:
    """The claims of dead letters."""

    claims: Claims
    # Computes a message's fingerprint, by stored consumer name.
    fingerprints: Mapping[str, Callable[[Any], str]] | None = None

    def release(
        self,
        connection: sa.Connection,
        *,
        consumer: str,
        claimant: str,
        key: Key,
        message: object,
        started_at: datetime,
    ) -> None:
        """Release the claim of `claimant`, unless it was made for other content."""
        values = key.columns()
        if self.fingerprints and consumer in self.fingerprints:
            # A status does not cover a dead letter whose key was only just recovered.
            fingerprint = self.fingerprints[consumer](message)
            for marker in self.claims.read(connection, self.claims.matches(values)):
                if marker.consumer == claimant and differ(
                    marker.fingerprint, fingerprint
                ):
                    return
        self.claims.resolve(connection, claimant, values, "in progress", started_at)

    def find_unneeded(
        self, connection: sa.Connection, messages: Messages, dropped_ids: Sequence[int]
    ) -> list[MarkerRow]:
        """Return the claims that `complete` would close."""
        return _unneeded(messages.find(connection), set(dropped_ids))

    def complete(
        self, connection: sa.Connection, messages: Messages, dropped_ids: Sequence[int]
    ) -> list[MarkerRow]:
        """Close and return the claims of dropped messages, so no later copy runs."""
        started_at = read_clock(connection)
        closed: list[MarkerRow] = []
        for marker in self.find_unneeded(connection, messages, dropped_ids):
            note = marker.reason or "its dead letter was dropped"
            if marker.is_released:
                note = DROPPED_WITHOUT_EFFECT
            if self.claims.resolve(
                connection, marker.consumer, marker.key, "done", started_at, note
            ):
                closed.append(marker)
        return closed


def _unneeded(statuses: Sequence[Status], dropped_ids: set[int]) -> list[MarkerRow]:
    """Return the open, idle claims whose dead letters are all dropped."""
    dropped: dict[int, MarkerRow] = {}
    still_needed: set[int] = set()
    for status in statuses:
        marker = status.marker
        letter = status.letter
        if marker is None or letter is None:
            continue
        if marker.state == "done" or status.state is State.RUNNING:
            continue
        if status.state is State.MISMATCH or letter.was_undecodable:
            continue  # The claim was made for other content.
        if letter.id in dropped_ids:
            dropped[marker.id] = marker
        else:
            still_needed.add(marker.id)
    return [marker for marker in dropped.values() if marker.id not in still_needed]
