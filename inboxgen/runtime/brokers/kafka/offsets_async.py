"""Reads the markers with which recreation.py detects a recreated topic."""

from collections.abc import Iterable
from dataclasses import dataclass, replace
from functools import partial

from ...consume.own_work_async import in_transaction
from ...inbox.definition import InboxDefinition
from ...sessions.factories_async import Factory
from ...worker.protocol import Subscription
from .flavor_async import ClientCalls
from .groups import Group
from .markers import LastMarker, Place, Positions, last_marker
from .recreation import RecreationCheck, check_end, end_offsets
from .settings import KafkaSettings


@dataclass(frozen=True, kw_only=True)
class OffsetKeys:
    """The checks for an inbox in which an offset can identify a message."""

    inbox: InboxDefinition
    settings: KafkaSettings
    positions: Positions
    recreation: RecreationCheck

    def with_unchanged_topics(self, topic_ids: str | None) -> "OffsetKeys":
        """Return checks that let a group reread the topics with these ids."""
        recreation = replace(self.recreation, unchanged_topic_ids=topic_ids)
        return replace(self, recreation=recreation)

    async def check_markers(
        self,
        sessions: Factory,
        subscription: Subscription,
        group: Group,
        client: ClientCalls,
    ) -> None:
        """Raise Unusable if the markers may belong to an earlier topic of this name."""
        consumer = subscription.worker.names[subscription.consumer].stored
        markers: dict[int, LastMarker] = {}
        for number in await client.call(self.recreation.unverified_partitions, group):
            marker = await self._last_marker(
                sessions, subscription.source, number, consumer
            )
            if marker is not None:
                markers[number] = marker
        await client.call(self.recreation.check_markers, group, markers)

    async def check_offsets(
        self, sessions: Factory, url: str, topics: Iterable[str]
    ) -> None:
        """Raise Unusable if any consumer has a marker beyond the end of its partition.

        This is for applications with their own consumer loop. The worker checks more.
        """
        client = ClientCalls()
        group = f"{self.inbox.name}-offsets"
        for topic in topics:
            ends = await client.call(end_offsets, url, topic, group, self.settings)
            for number, end in ends.items():
                marker = await self._last_marker(sessions, topic, number, None)
                if marker is not None:
                    check_end(topic, end, marker, self.settings)

    async def _last_marker(
        self, sessions: Factory, topic: str, partition: int, consumer: str | None
    ) -> LastMarker | None:
        place = Place(self.settings.epoch, topic, partition)
        find = partial(last_marker, self.inbox, self.positions, place, consumer)
        return await in_transaction(self.inbox, sessions, find)
