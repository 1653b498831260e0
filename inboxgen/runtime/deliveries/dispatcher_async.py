"""The interface through which a transport hands over its deliveries."""

from collections.abc import AsyncGenerator, Sequence
from logging import Logger
from typing import Protocol

from ..decoding.delivery import Delivery
from ..sessions.factories_async import Factory
from .decisions import Decision
from .settings import DeliverySettings


class Dispatcher(Protocol):
    """Runs the consumers of one inbox, and decides what becomes of each delivery.

    With `backfill`, a record that is older than the retention period is not checked.
    """

    @property
    def settings(self) -> DeliverySettings:
        """The consumers, and the limits on their deliveries."""
        ...

    @property
    def processed_log(self) -> Logger:
        """The logger whose level can turn off the line for a processed message."""
        ...

    async def handle(
        self,
        sessions: Factory,
        consumer: str,
        delivery: Delivery,
        *,
        backfill: bool = False,
    ) -> Decision:
        """Run `consumer` on a delivery, log the outcome, and return the decision."""
        ...

    def handle_all(
        self,
        sessions: Factory,
        consumer: str,
        deliveries: Sequence[Delivery],
        *,
        backfill: bool = False,
    ) -> AsyncGenerator[Decision, None]:
        """Yield a decision for each delivery, using a batch if `consumer` has one.

        Act on each decision before asking for the next: the next message may crash the
        worker. A message behind an outage, or behind a retried message of its group,
        gets NOT_ATTEMPTED.
        """
        ...

    async def has_recorded_end(
        self, sessions: Factory, consumer: str, delivery: Delivery
    ) -> bool:
        """Return whether the last attempt at a redelivery is known to have ended.

        If so, it did not crash a worker. This can query the database, but never raises.
        """
        ...
