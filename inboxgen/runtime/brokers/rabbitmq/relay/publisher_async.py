"""Publishes persistent, mandatory messages, and waits for RabbitMQ's confirmations."""

from collections.abc import Callable, Sequence
from logging import Logger
from typing import Any

from ....deliveries.decisions import Unusable
from ....outbox.message import OutgoingMessage
from ..amqp import INVALID_URL
from .alarm import with_heartbeats
from .flavor_async import new_client


class RabbitPublisher:
    """One connection, which is replaced when its channel closes."""

    is_serial = False

    def __init__(
        self,
        url: str | None,
        log: Logger,
        user_settings: Callable[[str], dict[str, Any]] = lambda url: {},
    ) -> None:
        if not url or not url.lower().startswith(("amqp://", "amqps://")):
            raise Unusable(INVALID_URL)
        self._url = url
        self._log = log
        self._user_settings = user_settings
        self._client = new_client(log)

    @property
    def blocked(self) -> str | None:
        """The reason, while an alarm of RabbitMQ blocks the connection."""
        return self._client.alarm.reason

    async def open(self) -> None:
        """Connect if necessary, or raise Unusable."""
        if self._client.is_open:
            return
        await self.close()
        url, settings = with_heartbeats(self._url, self._user_settings(self._url))
        try:
            await self._client.connect(url, settings, confirms=True)
        except Exception:
            await self.close()  # The channel may be open, but without confirmations.
            raise

    async def send(self, wave: Sequence[OutgoingMessage]) -> list[str | None]:
        """Return None for each confirmed message, and otherwise its error."""
        await self.open()  # RabbitMQ rejects some messages by closing the channel.
        return await self._client.publish_all(_until_an_id_repeats(wave))

    async def close(self) -> None:
        """Disconnect."""
        client = self._client
        self._client = new_client(self._log)
        await client.close()


def _until_an_id_repeats(wave: Sequence[OutgoingMessage]) -> list[OutgoingMessage]:
    """Shorten a wave, because only its id identifies a message that is returned."""
    by_id: dict[str, OutgoingMessage] = {}
    for message in wave:
        if message.id in by_id:
            break
        by_id[message.id] = message
    return list(by_id.values())
