# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""What the relay needs from a broker's client."""

from collections.abc import Sequence
from typing import Protocol

from .message import OutgoingMessage


class Publisher(Protocol):
    """A connection to a broker."""

    @property
    def is_serial(self) -> bool:
        """Whether the relay passes a wave to `send` one message at a time.

        If a call hangs, only that message is then postponed, and not the whole wave.
        """
        ...

    @property
    def blocked(self) -> str | None:
        """The broker's reason for not accepting messages, or None.

        While there is one, the stall timeout does not apply. Another thread reads this.
        """
        ...

    def open(self) -> None:
        """Connect if necessary, and raise if the broker cannot be reached.

        The relay calls this before every poll.
        """
        ...

    def send(self, wave: Sequence[OutgoingMessage]) -> list[str | None]:
        """Send messages to one destination, in any order.

        Returns None for each confirmed message, and otherwise its error. A slow
        publisher may stop after one or more messages, and return only their results.
        An exception counts as a failure of each message that has no result yet.
        """
        ...

    def close(self) -> None:
        """Disconnect, if there is a connection."""
        ...
