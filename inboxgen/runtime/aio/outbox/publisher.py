"""What the relay needs from a broker's client."""

from collections.abc import Sequence
from typing import Protocol

from ...outbox.message import OutgoingMessage


class Publisher(Protocol):
    """A connection to a broker."""

    async def open(self) -> None:
        """Connect if necessary, and raise if the broker cannot be reached.

        The relay calls this before every poll.
        """
        ...

    async def send(self, wave: Sequence[OutgoingMessage]) -> list[str | None]:
        """Send messages to one destination, in any order, within CONFIRM_SECONDS.

        Returns None for each confirmed message, and otherwise its error. A slow
        publisher may stop after one or more messages, and return only their results.
        An exception counts as a failure of the whole wave.
        """
        ...

    async def close(self) -> None:
        """Disconnect, if there is a connection."""
        ...
