"""The part of a Service Bus receiver that is the same with and without sessions."""

from abc import abstractmethod
from typing import Any

from ...deliveries.decisions import Action, Decision
from ...worker.protocol import Message, Raw, Subscription
from ...worker.receiver_async import Receiver
from .client_async import check_entity, check_sdk, connect, open_link
from .flavor_async import ServiceBusClient, ServiceBusReceiver
from .settings import ServiceBusSettings

_LOCK_CHECK_SECONDS = 1.0


class BaseReceiver(Receiver[Raw]):
    """Owns a client, because the SDK's clients must not be used concurrently."""

    renew_seconds = _LOCK_CHECK_SECONDS
    # Service Bus cannot delay a redelivery, and counts each one toward its limit.
    held_actions = (Action.RETRY, Action.BACK_OFF)

    def __init__(
        self, settings: ServiceBusSettings, subscription: Subscription
    ) -> None:
        super().__init__(subscription)
        self._settings = settings
        self._client: ServiceBusClient | None = None

    @property
    def shared_resource(self) -> str:
        """The queue or subscription, whose name is case-insensitive."""
        return f"the entity {self.subscription.source.lower()}"

    async def open(self) -> None:
        """Connect, and compare the entity's settings with the spec."""
        user_settings = self.subscription.user_settings()
        check_sdk(self._settings)
        self._client = self._connect(user_settings)
        await self._attach()
        await check_entity(self.subscription, user_settings, self._settings)

    async def retry(self, message: Message[Raw], decision: Decision) -> None:
        """Return a message at once. The worker holds those that need a delay."""
        await self.release([message])

    async def close(self) -> None:
        """Close the client and all of its links."""
        if self._client is not None:
            await self._client.close()

    def _connect(self, user_settings: dict[str, Any]) -> ServiceBusClient:
        return connect(self.subscription.url, user_settings)

    @abstractmethod
    async def _attach(self) -> None:
        """Attach to the entity, which fails if it is missing or of the wrong kind."""

    async def _open_link(self, **options: Any) -> ServiceBusReceiver:
        if self._client is None:
            raise ConnectionError("the receiver is not open")
        return await open_link(self._client, self.subscription.source, **options)
