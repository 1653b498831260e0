"""Finds and locks a message's row, even if an earlier release or spec wrote it."""

from hashlib import sha256
from typing import NamedTuple, TypeVar

import sqlalchemy as sa

from ..inbox.definition import Key
from .keys import identify
from .letter import Letter, Row, Values, has_body, is_dead
from .store import DeadLetters
from .table import STATUS_FIELDS

_K = TypeVar("_K", bound=Key)


class _FormerKey(NamedTuple):
    values: dict[str, object]

    def columns(self) -> dict[str, object]:
        return self.values


def take_row(
    connection: sa.Connection, letters: DeadLetters[_K], letter: Letter
) -> tuple[Letter, Row | None]:
    """Return the letter under the identity to write, and its locked row if it has one.

    A dead row that may hold another message is passed over.
    """
    row = _take_identity(connection, letters, letter)
    while row is not None and _holds_other_message(letters, row, letter):
        # The next identity does not depend on the headers, so that a header that
        # changes with each redelivery cannot reset the count.
        letter = letter.renamed(sha256(letter.identity).digest())
        row = _take_identity(connection, letters, letter)
    return letter, row


def _take_identity(
    connection: sa.Connection, letters: DeadLetters[_K], letter: Letter
) -> Row | None:
    # The UPDATE takes the write lock on SQLite, which has no FOR UPDATE. Elsewhere it
    # can miss a row that is inserted concurrently, so the SELECT locks as well.
    connection.execute(letters.touch(letter.identity, letters.now(connection)))
    row = letters.lock_row(connection, letter.identity, STATUS_FIELDS)
    for adopt in (_adopt_former_identity, _adopt_key_only_row, _adopt_former_key_row):
        if row is None and adopt(connection, letters, letter):
            row = letters.lock_row(connection, letter.identity, STATUS_FIELDS)
    return row


def _holds_other_message(letters: DeadLetters[_K], row: Row, letter: Letter) -> bool:
    """Return whether a row is dead, and its headers may decode differently."""
    if letters.header_reader is None or not has_body(row) or not is_dead(row):
        return False
    return letters.header_reader.may_decode_differently(row, letter)


def _adopt_former_identity(
    connection: sa.Connection, letters: DeadLetters[_K], letter: Letter
) -> bool:
    """Adopt the latest row with a former identity, and delete failing copies."""
    is_adopted = False
    for identity in letter.former_identities():
        if identity == letter.identity:
            continue
        row = letters.lock_row(connection, identity, STATUS_FIELDS)
        if row is None or _holds_other_message(letters, row, letter):
            continue
        if not is_adopted:
            _rewrite(
                connection,
                letters,
                identity,
                {letters.column.identity: letter.identity},
            )
            is_adopted = True
        elif not is_dead(row):
            connection.execute(letters.delete(identity))
    return is_adopted


def _adopt_key_only_row(
    connection: sa.Connection, letters: DeadLetters[_K], letter: Letter
) -> bool:
    """Adopt the row that an earlier release wrote for this key and body, if any."""
    if letter.key is None:
        return False
    identity = identify(letter.consumer, letter.key.columns())
    row = letters.lock_row(connection, identity, (*STATUS_FIELDS, "body"))
    if row is None or row["body"] != letter.body:
        return False
    if _holds_other_message(letters, row, letter):
        return False
    _adopt_row(connection, letters, identity, letter)
    return True


def _adopt_former_key_row(
    connection: sa.Connection, letters: DeadLetters[_K], letter: Letter
) -> bool:
    """Adopt the message's row from before the key was extended, if any."""
    if letter.key is None:
        return False
    for names in letters.keys.former_columns:
        key = letter.key.columns()
        former_key = {name: key[name] for name in names}
        if identity := _find_former_row(connection, letters, letter, former_key):
            _adopt_row(connection, letters, identity, letter)
            return True
    return False


def _find_former_row(
    connection: sa.Connection,
    letters: DeadLetters[_K],
    letter: Letter,
    key: dict[str, object],
) -> bytes | None:
    """Return the identity of the message's row that has this key and the same body."""
    fields = letters.column.keys()
    current_form = letter.identity_with(_FormerKey(key))
    earlier_forms = [
        identify(letter.consumer, key, body) for body in (letter.body, None)
    ]
    for identity in dict.fromkeys([current_form, *earlier_forms]):
        row = letters.lock_row(connection, identity, fields)
        if row is None or (identity != current_form and row["body"] != letter.body):
            continue
        if _may_adopt(letters, row, letter):
            return identity
    return None


def _may_adopt(letters: DeadLetters[_K], row: Row, letter: Letter) -> bool:
    if not has_body(row):
        return False  # With the letter's headers, it would seem to have one.
    if not is_dead(row):
        return True  # If it is another message, that one is redelivered.
    # This may be the only copy of a message that differs in the key's new columns.
    if letter.is_stored_in is None or _holds_other_message(letters, row, letter):
        return False
    # The row of an item has no body of its own.
    return letter.is_stored_in({**row, "body": letter.body})


def _adopt_row(
    connection: sa.Connection, letters: DeadLetters[_K], identity: bytes, letter: Letter
) -> None:
    column = letters.column
    replaced = (
        column.message_key,
        column.key_columns,
        column.raw_headers,
        column.body_size,
    )
    values: Values = {field: letter.content[field] for field in replaced}
    _rewrite(connection, letters, identity, values | {column.identity: letter.identity})


def _rewrite(
    connection: sa.Connection, letters: DeadLetters[_K], identity: bytes, values: Values
) -> None:
    connection.execute(letters.touch(identity, letters.now(connection)).values(values))
