"""A message in the form in which it is stored, and the row that stores it."""

from collections.abc import Callable, Mapping
from secrets import token_bytes
from typing import Any, NamedTuple

import sqlalchemy as sa

from ..inbox.definition import Key
from .status import ATOMICITY_ERRORS, LetterStatus

Row = Mapping[str, Any]  # keyed by the model's attribute names
Values = dict[sa.Column[Any], Any]


class Letter(NamedTuple):
    """A message in the form in which it is stored."""

    identity: bytes
    consumer: str  # the stored name
    key: Key | None
    body: bytes
    raw_headers: str
    content: Values  # every column that describes the message
    identity_with: Callable[[Key], bytes]  # its identity under another key
    former_identities: Callable[[], list[bytes]] = list  # from earlier releases
    prefix: bytes = b""  # the start of `identity`, if it shares its body
    is_decoded: bool = False  # a user's decoder has read it without crashing
    # Whether a dead row from before the key was extended holds this message.
    is_stored_in: Callable[[Row], bool] | None = None

    def renamed(self, digest: bytes) -> "Letter":
        """Return the letter with another identity, which finds the same shared body."""
        return self._replace(identity=self.prefix + digest[len(self.prefix) :])

    def unused_identity(self) -> bytes:
        """Return a random identity, so that no delivery finds the row that has it."""
        return self.renamed(token_bytes(len(self.identity))).identity


def has_body(row: Row) -> bool:
    """Return False if the message was too large, so that the row only counts it."""
    return row["body_size"] is None or row["raw_headers"] is not None


def is_dead(row: Row) -> bool:
    """Return whether a delivery may have been acknowledged because of this row."""
    return LetterStatus(state=row["state"], reason=row["reason"]).is_dead


def broke_atomicity(row: Row) -> bool:
    """Return whether the row's error may have left a marker without its effect."""
    return (row["error_class"] or "").endswith(ATOMICITY_ERRORS)
