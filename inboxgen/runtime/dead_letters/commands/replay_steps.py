"""The transactions of a replay, before and after its consumer runs."""

from collections.abc import Sequence
from datetime import datetime
from typing import Protocol, TypeVar

import sqlalchemy as sa

from ...decoding.delivery import Delivery
from ...inbox.definition import Key
from ...operations.status.messages import Messages
from ...operations.status.state import MarkerRow, Status
from ..attempts.stored_errors import stored_error
from ..failure import AmbiguousLetter, Failure, MismatchLetter, Noted
from ..headers import stored_headers
from ..letter import Row
from ..status import DEAD, HANDLER_FAILED, MISMATCH, STATE_ERRORS, WAITING
from ..store import DeadLetters
from ..table import LetterTable
from .with_letters import MessagesWithLetters

_K = TypeVar("_K", bound=Key)


class ClaimResolver(Protocol):
    """Resolves the claims of external effects. See claims.py."""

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
        ...

    def find_unneeded(
        self, connection: sa.Connection, messages: Messages, dropped_ids: Sequence[int]
    ) -> list[MarkerRow]:
        """Return the claims that `complete` would close."""
        ...

    def complete(
        self, connection: sa.Connection, messages: Messages, dropped_ids: Sequence[int]
    ) -> list[MarkerRow]:
        """Close and return the claims of dropped messages, so no later copy runs."""
        ...


def load(
    connection: sa.Connection, messages: MessagesWithLetters, letter_id: int
) -> tuple[Row, Status] | None:
    """Return every column of a dead letter and its status, if it still exists."""
    fields = messages.letters.store.column.keys()
    rows = messages.letters.select(connection, fields, [letter_id])
    statuses = messages.find_letters(connection, [letter_id])
    return (rows[0], statuses[0]) if rows and statuses else None


def delivery_of(row: Row) -> Delivery:
    """Return the delivery that a dead letter stores."""
    return Delivery(row["body"], stored_headers(row))


def note_replay(connection: sa.Connection, letters: DeadLetters[_K], row: Row) -> Noted:
    """Build a consumer's `noted` argument. A mismatch must have been accepted."""
    failure = Failure(row["attempts"], dead=True, letter=row["identity"])
    fingerprints = letters.fingerprints
    key = letters.keys.stored_key(row)
    if row["reason"] == MISMATCH:
        if fingerprints and key and row["consumer"] in fingerprints.consumers:
            return fingerprints.accept(connection, row, key)
        return MismatchLetter(*failure)
    if fingerprints and key and fingerprints.differs_from_marker(connection, row, key):
        return MismatchLetter(*failure)
    return AmbiguousLetter(*failure) if letters.keys.is_ambiguous(row) else failure


def replace_error(
    connection: sa.Connection, letters: LetterTable, row: Row, error: Exception
) -> None:
    """Store the error of a failed replay, unless that could change a decision."""
    new_class, text = stored_error(error)
    old_class = row["error_class"] or ""
    is_state = old_class.endswith(STATE_ERRORS) or new_class.endswith(STATE_ERRORS)
    if is_state and new_class != old_class:
        return
    column = letters.column
    update = letters.touch(row["identity"], letters.now(connection))
    # A delivery may have stored one of those classes since the row was read.
    is_unchanged = column.error_class == row["error_class"]
    update = update.where(is_unchanged | column.error_class.is_(None))
    values = {column.error_class: new_class, column.error: text}
    connection.execute(update.values(values))


def reject_waiting(
    connection: sa.Connection, letters: LetterTable, letter_id: int, error: Exception
) -> None:
    """Dead-letter an undecodable item that had no attempt, so that it alerts."""
    column = letters.column
    stored = stored_error(error)
    values = {
        column.state: DEAD,
        column.reason: HANDLER_FAILED,
        column.attempts: 1,
        column.error_class: stored.error_class,
        column.error: stored.error,
    }
    update = sa.update(letters.table).where(
        column.id == letter_id, column.reason == WAITING
    )
    connection.execute(update.values(values))
