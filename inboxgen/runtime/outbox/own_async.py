"""Publishes through a function of the application."""

from collections.abc import Callable, Sequence
from contextlib import AbstractAsyncContextManager, nullcontext

from ..support.text import describe
from . import flavor_async as flavor
from .message import OutgoingMessage

Send = Callable[[OutgoingMessage], object]


class FunctionPublisher:
    """Calls `send`, which must return only after the receiver has the message."""

    is_serial = True
    blocked = None

    def __init__(
        self,
        send: Send,
        context: Callable[[], AbstractAsyncContextManager[None]] = nullcontext,
    ) -> None:
        self._send = send
        self._context = context  # the application's, which is entered for each message

    async def open(self) -> None:
        """Do nothing, because the function manages its own connection."""

    async def send(self, wave: Sequence[OutgoingMessage]) -> list[str | None]:
        """Return None for each accepted message, and otherwise its error."""
        return [await self._try_to_send(message) for message in wave]

    async def close(self) -> None:
        """Do nothing."""

    async def _try_to_send(self, message: OutgoingMessage) -> str | None:
        try:
            async with self._context():
                await flavor.complete(self._send(message))
        except Exception as error:
            return describe(error)
        return None
