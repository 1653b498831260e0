"""What an inbox's application publishes, and where the relay sends it."""

from dataclasses import dataclass
from enum import StrEnum

from inboxgen.model.table import OutboxTable


class OutboxBroker(StrEnum):
    """What the relay sends to. `OWN` is the user's `send` function."""

    RABBITMQ = "rabbitmq"
    KAFKA = "kafka"
    CELERY = "celery"
    OWN = "own"


@dataclass(frozen=True, slots=True)
class OutboxRoute:
    """The destination of a message type. `message` and `key` are the Python names of its class and of a field."""

    message: str
    to: str
    key: str | None = None


@dataclass(frozen=True, slots=True)
class OutboxSettings:
    """The spec's `outbox`, with its defaults applied.

    Attributes:
        routes: One for each published message, sorted by its name.
        max_size: The maximum size of a body, in bytes.
        source: The `source` of the CloudEvents, or None for plain messages.
        celery_app: The MODULE:NAME path of the Celery application whose routes apply.
    """

    table: OutboxTable
    routes: tuple[OutboxRoute, ...]
    broker: OutboxBroker
    max_size: int
    source: str | None = None
    celery_app: str | None = None
