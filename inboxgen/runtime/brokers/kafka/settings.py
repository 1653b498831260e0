"""What the Kafka worker knows about its spec."""

from dataclasses import dataclass, field
from typing import NamedTuple

from ..settings import BrokerSettings
from .instances import InstanceIds

DEFAULT_POLL_SECONDS = 300  # Kafka's default for max.poll.interval.ms


class Start(NamedTuple):
    """Where a group with auto.offset.reset=latest began, when the process started."""

    topic_id: str
    skipped: dict[int, range]  # the offsets to skip, by partition


@dataclass(frozen=True, kw_only=True)
class KafkaSettings(BrokerSettings):
    """The settings that all receivers share. They last as long as the process."""

    # A handler that takes longer loses its partitions to the group's other members.
    max_poll_seconds: int = DEFAULT_POLL_SECONDS
    keyed_by_offset: bool = False  # whether an offset can identify a message
    epoch: str = ""  # empty unless it does
    # The consumers whose `ignore_older` has the offset as its version.
    versioned_by_offset: tuple[str, ...] = ()
    binary_headers: tuple[str, ...] = ()  # the fields of the key that are not text
    # Whether consumers of different topics may share a group.id. In an inbox from an
    # early release, such a group holds their committed offsets.
    allows_shared_group: bool = False
    # By group and topic. This outlasts the members: a reconnect is not a startup.
    starts: dict[tuple[str, str], Start] = field(
        default_factory=dict[tuple[str, str], Start], init=False
    )
    instance_ids: InstanceIds = field(default_factory=InstanceIds, init=False)
