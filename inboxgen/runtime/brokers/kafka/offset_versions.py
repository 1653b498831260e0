"""Records which Kafka topics the offsets in the version table come from.

Offsets restart in a recreated or another topic, so its records would look outdated.
The topics are rows of the version table, which is never purged. They have a consumer
name of their own, so that no entity can collide with them.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from hashlib import sha256
from typing import NamedTuple

import sqlalchemy as sa

from ...decoding.delivery import Delivery
from ...ignore_older.rules import NewVersion
from ...ignore_older.table import StoredVersion, VersionTable
from ...support.text import printable

_LOCK_ENTITY = "lock"


class KnownTopic(NamedTuple):
    """A topic that a generation has read. Its row is stored, so keep the format."""

    generation: int
    name_digest: str  # a name can be longer than the entity column
    id: str
    # Whether the consumer read it before dead letters had a topic id.
    is_inherited: bool


def digest(name: str) -> str:
    """Shorten a name to a fixed length."""
    return sha256(name.encode()).hexdigest()[:32]


@dataclass(frozen=True, kw_only=True)
class OffsetVersions:
    """The current generation of a consumer whose versions are offsets."""

    table: VersionTable
    stored_name: str
    rows_name: str  # the consumer name in this generation's versions
    generation: int
    entity_has_topic: bool = False
    epoch: str = ""

    def known_topics(self, connection: sa.Connection) -> set[KnownTopic]:
        """Return the topics of all generations."""
        topics: set[KnownTopic] = set()
        for row in self.table.read_all(connection, self._topics_name):
            if row.entity != _LOCK_ENTITY:
                generation, name, topic_id = row.entity.split(" ")
                topics.add(KnownTopic(int(generation), name, topic_id, row.version > 0))
        return topics

    def compared_with(self, name: str, known: set[KnownTopic]) -> list[KnownTopic]:
        """Return the topics whose offsets can make a record of `name` outdated."""
        return [
            topic
            for topic in known
            if topic.generation == self.generation
            and (topic.name_digest == digest(name) or not self.entity_has_topic)
        ]

    def highest(self, name: str, connection: sa.Connection) -> StoredVersion | None:
        """Return the highest offset that a record of `name` can be compared with."""
        part = name if self.entity_has_topic else None
        return self.table.highest(connection, self.rows_name, part)

    def add(
        self, topic: KnownTopic, known: set[KnownTopic], connection: sa.Connection
    ) -> bool:
        """Store a topic. Return False instead if `known` is no longer complete."""
        # Otherwise, two workers could each add their topic as the only one.
        self._write(connection, _LOCK_ENTITY, 0)
        if self.known_topics(connection) != known:
            return False
        entity = f"{topic.generation} {topic.name_digest} {topic.id}"
        self._write(connection, entity, int(topic.is_inherited))
        return True

    def replay_problem(
        self, delivery: Delivery, connection: sa.Connection
    ) -> str | None:
        """Return why a dead letter's offset cannot be compared, or None if it can.

        A low offset from another topic would be skipped. A high one would be stored,
        and make the present topic's next records look outdated.
        """
        properties = delivery.envelope.properties
        if "topic" not in properties:  # stored by the application's own consumer loop
            return None
        name = str(properties["topic"])
        topics = self.compared_with(name, self.known_topics(connection))
        if any(self._is_source(topic, properties) for topic in topics):
            return None
        advice = (
            "if no later record has replaced it, publish its key and value as a new "
            "record, which the topic's other consumers may apply again. "
            "Then drop this dead letter."
        )
        if topics:
            return (
                f"its offset is from a former topic {printable(name)}, and cannot be "
                f"compared with the versions of generation {self.generation}: {advice}"
            )
        is_from_earlier_release = not properties.get("topic_id")
        if is_from_earlier_release and self._predates_topics(properties, connection):
            return None
        return (
            f"generation {self.generation} has not read topic {printable(name)} yet, "
            "so its offsets may have restarted. Start the worker, and replay again. "
            f"If the topic is gone, and {advice}"
        )

    @property
    def _topics_name(self) -> str:
        return f"topics of {digest(self.stored_name)}"

    def _write(self, connection: sa.Connection, entity: str, value: int) -> None:
        row = NewVersion(self._topics_name, entity, value, outdated_from=value)
        self.table.record(connection, row)

    def _is_source(self, topic: KnownTopic, properties: Mapping[str, object]) -> bool:
        if topic.name_digest != digest(str(properties["topic"])):
            return False
        if topic_id := properties.get("topic_id"):
            return topic_id == topic.id
        return topic.is_inherited and not self._has_moved_on(properties)

    def _predates_topics(
        self, properties: Mapping[str, object], connection: sa.Connection
    ) -> bool:
        """Return whether the generation was in use before any topic was recorded."""
        if self.generation == 1:
            return True
        if self._has_moved_on(properties):
            return False
        return self.highest(str(properties["topic"]), connection) is not None

    def _has_moved_on(self, properties: Mapping[str, object]) -> bool:
        # The epoch alone also changes when another consumer's topic is recreated.
        return self.generation > 1 and properties.get("epoch", self.epoch) != self.epoch
