"""Writes a message's row: its status, its latest error and its content."""

from typing import TypeVar

import sqlalchemy as sa

from ..inbox.definition import Key
from ..support.dialects import dialect_name
from ..support.queries import ago
from .failure import Change, Exhausted, Failure
from .headers import changed_headers
from .letter import Letter, Row, Values, broke_atomicity, has_body
from .lookup import take_row
from .shared_bodies import share_body
from .status import TOO_LARGE, WORKER_CRASHED, LetterStatus, Transition
from .store import DeadLetters
from .table import LetterTable

_K = TypeVar("_K", bound=Key)

# In bytes. PostgreSQL and SQLite accept no more than about this in one row.
_MAX_STATEMENT_SIZE = 1_000_000_000
_SMALL_STATEMENT_SIZE = 1_000_000  # below every default of max_allowed_packet
_STATEMENT_OVERHEAD = 32_000  # allows for the SQL and the error's text


def write_letter(
    connection: sa.Connection,
    letters: DeadLetters[_K],
    letter: Letter,
    transition: Transition,
    details: Values | None = None,
) -> Change:
    """Apply `transition` to the letter's row, which may insert or delete the row.

    `details` are the columns that describe the latest failure.
    """
    column = letters.column
    letter, row = take_row(connection, letters, letter)
    before = (
        LetterStatus()
        if row is None
        else _read_status(connection, letters, letter, row)
    )
    status = transition(before)
    if not status.needs_row:
        connection.execute(letters.delete(letter.identity))
        return Change(before, Failure(0, False, letter.identity))

    values: Values = {
        column.attempts: status.attempts,
        column.state: status.state,
        column.reason: status.reason,
        column.retries: status.retries,
    }
    # An atomicity error is the only evidence that the marker may lack its effect.
    if details and (row is None or not broke_atomicity(row)):
        values |= details
    content, is_stored = _content_to_write(connection, letters, letter, row, before)
    values |= content

    failure = Failure(status.attempts, status.is_dead, letter.identity)
    if status.is_dead and not is_stored:
        values[column.reason] = TOO_LARGE
        failure = Exhausted(status.attempts, False, letter.identity)
    elif status.is_dead and _must_not_be_found(letters, letter, status):
        failure = failure._replace(letter=letter.unused_identity())
        values |= letter.content | {column.identity: failure.letter}

    if letter.prefix and values.get(column.body):
        _move_body(connection, letters, letter, row, values)
    if row is None:
        now = letters.now(connection)
        values |= {
            column.identity: failure.letter,
            column.first_at: now,
            column.last_at: now,
        }
        connection.execute(letters.insert().values(values))
    else:
        connection.execute(letters.update(letter.identity).values(values))
    return Change(before, failure)


def _read_status(
    connection: sa.Connection, letters: DeadLetters[_K], letter: Letter, row: Row
) -> LetterStatus:
    status = LetterStatus(
        row["attempts"], row["state"], row["reason"], row["retries"] or 0
    )
    if status.retries == 0:
        return status
    column = letters.column
    is_old = column.first_at <= ago(
        dialect_name(connection.dialect), letters.max_retry_age
    )
    query = sa.select(column.id).where(column.identity == letter.identity, is_old)
    return status._replace(is_old=connection.scalar(query) is not None)


def _content_to_write(
    connection: sa.Connection,
    letters: DeadLetters[_K],
    letter: Letter,
    row: Row | None,
    before: LetterStatus,
) -> tuple[Values, bool]:
    """Return the message's columns to set, and whether the row then has its body."""
    column = letters.column
    values: Values = {}
    if row is not None and column.fingerprint in letter.content:
        # Keep the first one: the marker of an accepted payload is named after it.
        received = letter.content[column.fingerprint]
        values[column.fingerprint] = sa.func.coalesce(column.fingerprint, received)
    if (
        row is not None
        and not before.is_dead
        and _has_other_metadata(letters, row, letter)
    ):
        # The broker still has the earlier delivery, but this one may be acknowledged.
        if letters.fingerprints and letters.header_reader:
            values[column.fingerprint] = None
    elif row is not None and has_body(row):
        return values, True
    values |= letter.content
    if fits(connection, letter):
        return values, True
    return values | _no_content(letters), False


def _has_other_metadata(letters: DeadLetters[_K], row: Row, letter: Letter) -> bool:
    if not row["raw_headers"]:
        return False
    if letters.header_reader and letters.header_reader.paths_differ(row, letter):
        return True
    return bool(changed_headers(row, letter.raw_headers))


def fits(connection: sa.Connection, letter: Letter) -> bool:
    """Return whether one statement can carry the message."""
    values = letter.content.values()
    length = sum(len(value) for value in values if isinstance(value, str | bytes))
    size = 2 * length + _STATEMENT_OVERHEAD  # a driver may escape every byte
    if size > _SMALL_STATEMENT_SIZE and connection.dialect.name in ("mysql", "mariadb"):
        # A larger packet ends the connection, which would look like an outage.
        limit: int = connection.exec_driver_sql(
            "SELECT @@max_allowed_packet"
        ).scalar_one()
        return size <= limit
    return size <= _MAX_STATEMENT_SIZE


def _no_content(letters: LetterTable) -> Values:
    """Return what replaces the content of a message that is too large."""
    column = letters.column
    # Without a `message_key`, earlier releases do not replay the empty body.
    return {
        column.message_key: None,
        column.headers: "{}",
        column.raw_headers: None,
        column.body: b"",
    }


def _must_not_be_found(
    letters: DeadLetters[_K], letter: Letter, status: LetterStatus
) -> bool:
    """Return whether an equal delivery may be another message than this dead letter."""
    if status.reason == WORKER_CRASHED and letters.identities.keeps_crashed_rows:
        return False
    return letter.key is None


def _move_body(
    connection: sa.Connection,
    letters: LetterTable,
    item: Letter,
    row: Row | None,
    values: Values,
) -> None:
    """Take an item's body out of `values`, and make sure that it is stored once."""
    if row is not None and has_body(row):
        del values[letters.column.body]
    else:
        share_body(connection, letters, item)
        values[letters.column.body] = b""
