"""What a spec says about NATS."""

from dataclasses import dataclass

from ..settings import BrokerSettings


@dataclass(frozen=True, kw_only=True)
class NatsSettings(BrokerSettings):
    """The settings of all NATS receivers."""

    key_fields: tuple[str, ...]
    ack_wait_seconds: float = 30  # for a new durable consumer
    max_age_seconds: int | None = None  # how long a stream is expected to keep messages
    has_cloudevents: bool = False
