"""Compares the content of a dead letter with that for which its key was processed.

A message that reuses a key with different content is a mismatch. Once an operator has
accepted it, it gets a marker of its own, under a name derived from its consumer's.
"""

from collections.abc import Collection, Sequence
from hashlib import sha256
from typing import Any, NamedTuple

import sqlalchemy as sa

from ..inbox.definition import InboxDefinition, Key
from ..inbox.markers import differ
from ..support.parameters import has_key
from . import failure
from .failure import Noted
from .letter import Row
from .status import DEAD, IN_FLIGHT
from .table import LetterTable


class Failure(NamedTuple):
    """The recorded failures of a message."""

    attempts: int
    dead: bool  # the message is dead-lettered, so acknowledge it
    letter: bytes  # the `identity` column of its row
    accepted: bool = False  # process it although its key had different content

    @property
    def exhausted(self) -> bool:
        """Whether the message would be dead, but is too large for the table.

        Send it to the broker's dead-letter destination, or keep retrying it.
        """
        return isinstance(self, _Exhausted)


class _Exhausted(Failure):
    """A subclass rather than a field, because callers may unpack a Failure."""


def public_failure(recorded: failure.Failure) -> Failure:
    """Add the field that the public `Failure` of an inbox with fingerprints has."""
    return _Exhausted(*recorded) if recorded.exhausted else Failure(*recorded)


class AcceptedLetter(NamedTuple):
    """A mismatch that an operator has accepted."""

    letter: bytes
    marker_consumer: str


class LetterFingerprints:
    """The content check of an inbox. `consumers` are those that have a fingerprint."""

    def __init__(self, inbox: InboxDefinition, *, consumers: Collection[str]) -> None:
        self.consumers = consumers  # by stored name
        self._inbox = inbox

    def accepted_consumer(self, consumer: str, noted: Noted) -> str | None:
        """Return the name for the marker of an accepted mismatch, or else None."""
        if isinstance(noted, AcceptedLetter):
            return noted.marker_consumer
        if isinstance(noted, Failure) and noted.accepted:
            return _accepted_name(consumer, noted.letter)
        return None

    def accept(self, connection: sa.Connection, row: Row, key: Key) -> AcceptedLetter:
        """Choose a marker for a mismatch, so that DUPLICATE proves it was applied."""
        # Earlier releases named that marker after the row. Naming it after the
        # fingerprint lets bodies with the same content share it.
        name = _accepted_name(row["consumer"], row["identity"])
        if row["fingerprint"] and self._find_marker(connection, name, key) is None:
            digest = sha256(row["fingerprint"].encode()).digest()
            name = _accepted_name(row["consumer"], digest)
        return AcceptedLetter(row["identity"], name)

    def differs_from_marker(
        self, connection: sa.Connection, row: Row, key: Key
    ) -> bool:
        """Return whether the row's key has a marker for different content."""
        marker = self._find_marker(connection, row["consumer"], key)
        return marker is not None and differ(marker[0], row["fingerprint"])

    def covered_rows(
        self,
        connection: sa.Connection,
        letters: LetterTable,
        consumer: str,
        key: Key,
        fingerprint: str,
    ) -> sa.ColumnElement[bool]:
        """Return the condition that keeps a dead row if its content is unverified.

        A marker without a comparable fingerprint yields DUPLICATE for any content.
        """
        (applied,) = self._find_marker(connection, consumer, key) or (None,)
        if applied == fingerprint:
            return sa.true()
        column = letters.column
        is_failing = sa.or_(column.state != DEAD, column.reason == IN_FLIGHT)
        if applied is None:
            return is_failing
        return sa.or_(is_failing, column.fingerprint == applied)

    def _find_marker(
        self, connection: sa.Connection, consumer: str, key: Key
    ) -> Sequence[Any] | None:
        """Return a row with the marker's fingerprint, or None if there is no marker."""
        inbox = self._inbox
        assert inbox.fingerprint is not None  # a consumer has a fingerprint
        matches = has_key(inbox.table, inbox.values(consumer, key))
        query = sa.select(inbox.table.c[inbox.fingerprint]).where(*matches)
        return connection.execute(query).first()


def _accepted_name(consumer: str, digest: bytes) -> str:
    """Return the consumer name for the marker of a key's second content."""
    return f"{consumer[:160]} {digest.hex()[:32]}"  # truncated to fit the column
