# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Publishes through a function of the application."""

from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager, nullcontext

from ..support.text import describe
from . import flavor_sync as flavor
from .message import OutgoingMessage

Send = Callable[[OutgoingMessage], object]


class FunctionPublisher:
    """Calls `send`, which must return only after the receiver has the message."""

    is_serial = True
    blocked = None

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
        """Return None for each accepted message, and otherwise its error."""
        return [self._try_to_send(message) for message in wave]

    def close(self) -> None:
        """Do nothing."""

    def _try_to_send(self, message: OutgoingMessage) -> str | None:
        try:
            with self._context():
                flavor.complete(self._send(message))
        except Exception as error:
            return describe(error)
        return None
