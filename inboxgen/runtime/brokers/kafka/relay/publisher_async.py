"""Publishes the outbox's messages to Kafka. A message's key is its record's key."""

from collections.abc import Callable, Sequence
from typing import Any

from ....outbox.message import OutgoingMessage
from ..flavor_async import ClientCalls
from .producer import WaveProducer


class KafkaPublisher:
    """Makes the producer's blocking calls on behalf of the relay."""

    is_serial = False
    blocked = None

    def __init__(
        self,
        url: str | None,
        user_settings: Callable[[str], dict[str, Any]] = lambda url: {},
    ) -> None:
        self._producer = WaveProducer(url or "", user_settings)
        self._calls = ClientCalls()

    async def open(self) -> None:
        """Connect if necessary, or raise Unusable."""
        await self._calls.call(self._producer.open)

    async def send(self, wave: Sequence[OutgoingMessage]) -> list[str | None]:
        """Return None for each confirmed message, and otherwise its error."""
        return await self._calls.call(self._producer.send, wave)

    async def close(self) -> None:
        """Disconnect."""
        await self._calls.call(self._producer.close)
