# Derived from the module of the same name in inboxgen's runtime/aio/. Do not edit.
"""Publishes through a function of the application."""

from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager, nullcontext
from time import monotonic

from ...outbox.message import OutgoingMessage
from ...text import describe
from . import flavor

Send = Callable[[OutgoingMessage], object]
# After this time, the relay gets to check its claim, and whether it must stop.
_TURN_SECONDS = 0.1


class FunctionPublisher:
    """Calls `send`, which must return only after the receiver has the message."""

    def __init__(
        self,
        send: Send,
        context: Callable[[], AbstractContextManager[None]] = nullcontext,
    ) -> None:
        self._send = send
        self._context = context  # the application's, which is entered for each message

    def open(self) -> None:
        """Do nothing, because the function manages its own connection."""

    def send(self, wave: Sequence[OutgoingMessage]) -> list[str | None]:
        """Send one message after another, and stop early if that is slow."""
        errors: list[str | None] = []
        self.send_into(errors, wave)
        return errors

    def send_into(
        self, errors: list[str | None], wave: Sequence[OutgoingMessage]
    ) -> None:
        """Like `send`, but append each result at once, since the next call can hang."""
        turn_ends = monotonic() + _TURN_SECONDS
        for message in wave:
            errors.append(self._try_to_send(message))
            if monotonic() >= turn_ends:
                break

    def close(self) -> None:
        """Do nothing."""

    def _try_to_send(self, message: OutgoingMessage) -> str | None:
        try:
            with self._context():
                flavor.complete(self._send(message))
        except Exception as error:
            return describe(error)
        return None
