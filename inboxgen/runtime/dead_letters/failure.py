"""What the dead-letter table reports about a message, and a consumer takes back."""

from typing import NamedTuple, Protocol

from .status import LetterStatus


class Noted(Protocol):
    """A `Failure`, with or without the field that fingerprints add to it."""

    @property
    def letter(self) -> bytes:
        """The `identity` column of the message's row."""
        ...


class Failure(NamedTuple):
    """The recorded failures of a message."""

    attempts: int
    dead: bool  # the message is dead-lettered, so acknowledge it
    letter: bytes  # the `identity` column of its row

    @property
    def exhausted(self) -> bool:
        """Whether the message would be dead, but is too large for the table.

        Send it to the broker's dead-letter destination, or keep retrying it.
        """
        return isinstance(self, Exhausted)


class Exhausted(Failure):
    """A subclass rather than a field, because callers may unpack a Failure."""


class Unfinished(Failure):
    """A webhook's dead letter whose last attempt has crashed or is still running.

    Simultaneous copies share one count, and the table cannot tell them from crashes.
    """


class MismatchLetter(Failure):
    """A dead letter whose key was processed with different content.

    The marker belongs to that other content, so DUPLICATE does not prove that this
    message was applied: fingerprints of different fields cannot be compared.
    """


class AmbiguousLetter(Failure):
    """A dead letter whose key other messages can share, so DUPLICATE proves nothing."""


class Change(NamedTuple):
    """The result of writing a row."""

    before: LetterStatus
    failure: Failure
