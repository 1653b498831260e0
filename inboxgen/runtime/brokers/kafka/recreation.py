"""Detects a Kafka topic that was recreated, so that its offsets restarted at zero.

Offsets identify messages, so new records would be discarded as duplicates of old ones.
The worker commits the topic's id with each offset. That id is lost when the offsets are
deleted with their topic, expire or are reset. The markers are then compared with the
records: a record cannot be newer than its marker.
"""

import os
from contextlib import closing
from dataclasses import dataclass
from datetime import timedelta
from functools import partial

from confluent_kafka import KafkaException

from ...deliveries.decisions import Unusable
from ...support.shell import quote
from ...worker.arguments import UNCHANGED_TOPIC_IDS
from .checkpoints import Checkpoint
from .configuration import client_config
from .groups import Group
from .markers import LastMarker
from .resets import NEW_EPOCH_ADVICE
from .settings import KafkaSettings
from .topics import Topic

_CLOCK_TOLERANCE = timedelta(minutes=5)  # between a producer and the database


@dataclass(frozen=True, kw_only=True)
class RecreationCheck:
    """Compares a group's offsets and a topic's records with the last markers."""

    epoch: str
    former_epochs: tuple[str, ...] = ()
    # The topics that the operator knows were not recreated, separated by commas. A
    # recreated topic gets a new id, so a forgotten setting cannot hide it.
    unchanged_topic_ids: str | None = None

    def unverified_partitions(self, group: Group) -> list[int]:
        """Return the partitions without a valid commit for this topic id and epoch."""
        return [
            number
            for number, checkpoint in group.checkpoints(group.topic.partitions).items()
            if (checkpoint.topic_id, checkpoint.epoch) != (group.topic.id, self.epoch)
            or checkpoint.offset > group.end_offset(number)
        ]

    def check_markers(self, group: Group, markers: dict[int, LastMarker]) -> None:
        """Raise Unusable if the markers seem to belong to an earlier topic."""
        if not markers:
            return
        topic = group.topic
        # Read the offsets again: another worker may have just written the first marker.
        for number, checkpoint in group.checkpoints(markers).items():
            check_end(
                topic.name, group.end_offset(number), markers[number], group.settings
            )
            if checkpoint.topic_id is None:
                self._check_rereading(group, checkpoint, markers[number])
            if checkpoint.epoch not in ("", self.epoch, *self.former_epochs):
                raise Unusable(
                    f"group {group.name} has moved on to epoch {checkpoint.epoch!r}, "
                    f"but this worker has {self.epoch!r}. Deploy the package with the "
                    "new epoch"
                )

    def _check_rereading(
        self, group: Group, checkpoint: Checkpoint, marker: LastMarker
    ) -> None:
        """Check a partition whose committed offset, if any, has no topic id."""
        if (
            checkpoint.offset >= marker.resume_offset
            or group.first_offset(marker.partition) > marker.offset
        ):
            return  # no record will be taken for a duplicate
        if is_unchanged(group.topic, self.unchanged_topic_ids):
            return
        if has_newer_records(group, marker):
            raise _possibly_recreated(
                group, marker, "has records newer than their markers"
            )
        # Producers choose the timestamps, so old ones do not prove anything.
        state = "has no offset" if checkpoint.offset < 0 else "was reset"
        raise _possibly_recreated(group, marker, f"has markers, but the group {state}")


def recreation_steps(settings: KafkaSettings) -> str:
    """Return everything that an operator must do after offsets have restarted."""
    if not settings.versioned_by_offset:
        step = "Change `epoch` in the spec and run `inboxgen new SPEC`"
        return f"{step}. {NEW_EPOCH_ADVICE}"
    consumers = ", ".join(settings.versioned_by_offset)
    steps = ["Replay or drop the old topic's dead letters"]
    if settings.epoch:
        steps.append("Change `epoch` in the spec, once for each recreation")
    steps += [
        f"Raise `generation` for the consumers of this topic among: {consumers}",
        "Run `inboxgen new SPEC`",
    ]
    text = ". ".join(f"({number}) {step}" for number, step in enumerate(steps, 1))
    return f"{text}. {NEW_EPOCH_ADVICE}" if settings.epoch else text


def is_unchanged(topic: Topic, topic_ids: str | None) -> bool:
    """Return whether the flag's value, or else the environment, lists the topic."""
    if topic_ids is None:
        topic_ids = os.environ.get(UNCHANGED_TOPIC_IDS, "")
    return topic.id in map(str.strip, topic_ids.split(","))


def end_offsets(
    url: str, name: str, group_id: str, settings: KafkaSettings
) -> dict[int, int]:
    """Return the end offset of each partition of a topic, without joining the group."""
    config = client_config(url, group_id, settings.max_poll_seconds, {})
    try:
        with (
            closing(Topic(name, config)) as topic,
            closing(Group(topic, config, settings)) as group,
        ):
            return {number: group.end_offset(number) for number in topic.partitions}
    except KafkaException as error:
        raise Unusable(f"cannot read topic {name}: {error.args[0].str()}") from None


def check_end(
    topic: str, end: int, marker: LastMarker, settings: KafkaSettings
) -> None:
    """Raise Unusable if the marker is beyond the end of its partition."""
    if marker.offset >= end:
        raise Unusable(
            f"topic {topic} was recreated: the end offset of partition "
            f"{marker.partition} is {end}, but a marker has offset {marker.offset}. "
            f"{recreation_steps(settings)}"
        )


def has_newer_records(group: Group, marker: LastMarker) -> bool:
    """Return whether the oldest record is newer than the marker, or any much newer."""
    first_offset = partial(group.first_offset, marker.partition)
    if first_offset(after=marker.received_at) == first_offset():
        return True
    return first_offset(after=marker.received_at + _CLOCK_TOLERANCE) <= marker.offset


def _possibly_recreated(group: Group, marker: LastMarker, evidence: str) -> Unusable:
    topic = group.topic
    return Unusable(
        f"topic {topic.name} may have been recreated: partition {marker.partition} "
        f"{evidence}. Only if it was, or has lost records: "
        f"{recreation_steps(group.settings)}. Otherwise, keep the epoch. Pass "
        f"--unchanged-topic-ids={topic.id} to reread the topic, which repeats the "
        "records that have no marker, or stop the group's workers "
        "and skip ahead with `kafka-consumer-groups.sh --bootstrap-server HOST "
        f"--group {quote(group.name)} "
        f"--reset-offsets --topic {topic.name}:{marker.partition} "
        f"--to-offset {marker.resume_offset} --execute`"
    )
