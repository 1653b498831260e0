"""The contexts of the templates that wire the worker and its command `run`."""

from dataclasses import dataclass
from math import ceil

from inboxgen.brokers import Client
from inboxgen.model import Inbox
from inboxgen.runtime.worker.health import STALL_SECONDS
from inboxgen.targets.package.deliveries import DeliveriesContext


def keyed_by_offset(inbox: Inbox, client: Client) -> bool:
    """Return whether a message can be identified by its Kafka offset."""
    has_offset = any(column.field == "offset" for column in inbox.key)
    return client.broker == "kafka" and (has_offset or inbox.fallback is not None)


def stall_seconds(inbox: Inbox) -> int:
    """Return how long a healthy handler may take: at least as long as the spec's leases and message lock."""
    lock = inbox.transport.lock_duration if inbox.transport else None
    durations = [lock, *(consumer.lease for consumer in inbox.consumers)]
    return max([STALL_SECONDS, *(ceil(duration.total_seconds()) for duration in durations if duration)])


@dataclass(frozen=True)
class RunContext(DeliveriesContext):
    """The context of `package/operations/run.py.j2`."""

    @property
    def client_loggers(self) -> tuple[str, ...]:
        """The names of the client library's loggers."""
        return tuple(self.client.logger.split())

    @property
    def checks_topic_ids(self) -> bool:
        """Whether Kafka's offsets serve as keys or as versions."""
        return keyed_by_offset(self.inbox, self.client) or bool(self.offset_consumers)

    @property
    def stall_seconds(self) -> int | None:
        """The default of `--stall-timeout`, unless it is the usual one."""
        seconds = stall_seconds(self.inbox)
        return None if seconds == STALL_SECONDS else seconds
