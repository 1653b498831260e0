"""What a spec says about RabbitMQ."""

from dataclasses import dataclass
from logging import Logger

from ..settings import BrokerSettings

_SPARE_DELIVERIES = 4  # the returns that other messages' crashes can cause


@dataclass(frozen=True, kw_only=True)
class RabbitSettings(BrokerSettings):
    """The settings of all RabbitMQ receivers."""

    delivery_log: Logger  # for single messages; `log` is for queues and connections
    time_to_live_seconds: int | None = None
    has_cloudevents: bool = False

    @property
    def min_delivery_limit(self) -> int:
        """The lowest limit at which the worker gives up on a message first."""
        return self.deliveries.max_failures + _SPARE_DELIVERIES

    @property
    def max_releases(self) -> int:
        """The deliveries after which an unprocessed message gets a new count."""
        return max(2, self.deliveries.max_failures // 2)
