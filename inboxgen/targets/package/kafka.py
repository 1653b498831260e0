"""The context of the templates that wire the Kafka worker."""

from dataclasses import dataclass, replace

from inboxgen.model import Consumer
from inboxgen.runtime.brokers.kafka.settings import DEFAULT_POLL_SECONDS
from inboxgen.targets.package.deliveries import DeliveriesContext
from inboxgen.targets.package.shared import SharedContext
from inboxgen.targets.package.versions import version_rows_name
from inboxgen.targets.package.worker import keyed_by_offset, stall_seconds

_MAX_POLL_SECONDS = 86_400


@dataclass(frozen=True)
class KafkaContext(DeliveriesContext):
    """The context of `package/transport/kafka.py.j2` and `package/offset_versions.py.j2`."""

    source: str = "transport/kafka"

    @property
    def max_poll_seconds(self) -> int | None:
        """How long a handler may take before its member loses its partitions, unless it is Kafka's default."""
        seconds = stall_seconds(self.inbox)
        if not (self.inbox.transport and self.inbox.transport.lock_duration):
            seconds = max(seconds, DEFAULT_POLL_SECONDS)
        return None if seconds == DEFAULT_POLL_SECONDS else min(seconds, _MAX_POLL_SECONDS)

    @property
    def keyed_by_offset(self) -> bool:
        """Whether a message can be identified by its offset."""
        return keyed_by_offset(self.inbox, self.client)

    @property
    def key_columns(self) -> dict[str, str]:
        """The names of the key columns, by field."""
        return {column.field: column.column for column in self.inbox.key}

    @property
    def epoch(self) -> str:
        """The current epoch, or an empty string if the key has none."""
        if self.inbox.fallback:
            return self.inbox.fallback.epoch
        return next((column.default or "" for column in self.inbox.key if column.field == "epoch"), "")

    def version_arguments(self, consumer: Consumer) -> dict[str, object]:
        """Return the arguments of `OffsetVersions` for one of `offset_consumers`."""
        older = consumer.ignore_older
        assert older is not None
        return {
            "stored_name": consumer.stored_name,
            "rows_name": version_rows_name(consumer.stored_name, older.generation),
            "generation": older.generation,
            "entity_has_topic": any(consumer.sources_of(name) == {"property.topic"} for name in older.entities),
            "epoch": self.epoch,
        }


def kafka_modules(context: KafkaContext) -> dict[str, SharedContext]:
    """Return the context of each module that a Kafka worker needs."""
    modules: dict[str, SharedContext] = {"transport": context}
    if context.keyed_by_offset:
        modules["operations/offsets"] = SharedContext(context.inbox)
    if context.offset_consumers:
        modules["offset_versions"] = replace(context, source="offset_versions")
    return modules
