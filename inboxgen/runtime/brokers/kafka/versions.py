"""Decides whether a topic's offsets can be compared with a consumer's versions."""

from dataclasses import dataclass

from ...deliveries.decisions import Unusable
from ...ignore_older.table import StoredVersion
from .checkpoints import Checkpoint
from .groups import Group
from .markers import LastMarker
from .offset_versions import KnownTopic, OffsetVersions, digest
from .recreation import has_newer_records, is_unchanged, recreation_steps


@dataclass(frozen=True, kw_only=True)
class TopicCheck:
    """One consumer's topic, as the worker finds it when it connects."""

    consumer: str
    versions: OffsetVersions
    group: Group
    checkpoints: dict[int, Checkpoint]
    unchanged_topic_ids: str | None

    def is_resuming(self, known: set[KnownTopic]) -> bool:
        """Return whether the generation continues its topic, with no offset reset."""
        topic = self.group.topic
        topics = self.versions.compared_with(topic.name, known)
        return any(map(self._is_same, topics)) and all(
            checkpoint.topic_id == topic.id for checkpoint in self.checkpoints.values()
        )

    def admit(
        self, known: set[KnownTopic], highest: StoredVersion | None
    ) -> KnownTopic:
        """Return the topic's row, or raise Unusable if its offsets have restarted."""
        topic = self.group.topic
        rows = [row for row in known if self._is_same(row)]
        # This release records a topic before its first commit.
        is_upgrade = not rows and any(
            checkpoint.topic_id == topic.id for checkpoint in self.checkpoints.values()
        )
        if not is_unchanged(topic, self.unchanged_topic_ids):
            topics = self.versions.compared_with(topic.name, known)
            self._check(topics, highest, is_upgrade=is_upgrade)
        is_inherited = is_upgrade or highest is not None
        if rows:
            is_inherited = any(row.is_inherited for row in rows)
        generation = self.versions.generation
        return KnownTopic(generation, digest(topic.name), topic.id, is_inherited)

    def _check(
        self,
        topics: list[KnownTopic],
        highest: StoredVersion | None,
        *,
        is_upgrade: bool,
    ) -> None:
        name = self.group.topic.name
        if any(map(self._is_same, topics)):
            # A partition can lose records, and some brokers report no topic ids.
            if len(topics) == 1:
                self._check_end(highest)
        elif any(topic.name_digest == digest(name) for topic in topics):
            raise self._error(f"topic {name} was recreated")
        elif is_upgrade:
            self._check_end(highest)
        elif topics:
            raise Unusable(
                f"{self._error(f'topic {name} is not the one that was read before')}. "
                "To read several topics, add a field from `property.topic` to "
                "`ignore_older.entity`"
            )
        elif highest and not self._may_be_source(highest):
            raise self._error(f"topic {name} may have been recreated or replaced")

    def _is_same(self, known: KnownTopic) -> bool:
        topic = self.group.topic
        return (known.name_digest, known.id) == (digest(topic.name), topic.id)

    def _check_end(self, highest: StoredVersion | None) -> None:
        if highest is None or self._partitions_past(highest):
            return
        topic = self.group.topic
        error = self._error(
            f"topic {topic.name} ends before the stored version {highest.version}"
        )
        if self.versions.entity_has_topic or topic.is_only_topic_of(self.group.name):
            raise error
        # The versions that earlier releases stored can be offsets of several topics.
        self.group.settings.log.error("%s", error)

    def _partitions_past(self, highest: StoredVersion) -> list[int]:
        return [
            number
            for number in self.checkpoints
            if self.group.end_offset(number) > highest.version
        ]

    def _may_be_source(self, highest: StoredVersion) -> bool:
        """Judge a version that was stored before any topic was recorded."""
        for number in self._partitions_past(highest):
            if self.checkpoints[number].offset < 0:
                continue  # Kafka deletes offsets with their topic; a rewind keeps one
            last = LastMarker(
                number, highest.version, highest.applied_at, is_processed=True
            )
            start = max(
                self.checkpoints[number].offset, self.group.first_offset(number)
            )
            if start > last.offset or not has_newer_records(self.group, last):
                return True
        return False

    def _error(self, problem: str) -> Unusable:
        return Unusable(
            f"{problem}, so {self.consumer} could skip new records as outdated: the "
            f"versions of its generation {self.versions.generation} are offsets. "
            f"If the offsets have restarted: {recreation_steps(self.group.settings)}. "
            "If every record has kept its offset, "
            f"pass --unchanged-topic-ids={self.group.topic.id} instead"
        )
