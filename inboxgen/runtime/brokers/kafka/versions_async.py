"""Reads and records the topics of the consumers whose versions are offsets."""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from functools import partial

from ...consume.own_work_async import in_transaction
from ...sessions.factories_async import Factory
from ...worker.protocol import Subscription
from .flavor_async import ClientCalls
from .groups import Group
from .offset_versions import OffsetVersions
from .versions import TopicCheck


@dataclass(frozen=True)
class VersionTopics:
    """Keeps each generation of versions with the topic that it first read."""

    consumers: Mapping[str, OffsetVersions]  # by the name in the spec
    unchanged_topic_ids: str | None = None

    def with_unchanged_topics(self, topic_ids: str | None) -> "VersionTopics":
        """Return a check that accepts the topics with these ids."""
        return replace(self, unchanged_topic_ids=topic_ids)

    async def check(
        self,
        sessions: Factory,
        subscription: Subscription,
        group: Group,
        client: ClientCalls,
    ) -> None:
        """Record the topic, or raise Unusable if the versions belong to another."""
        name = group.topic.name
        versions = self.consumers.get(subscription.consumer)
        # These records keep their original positions, and are checked one by one.
        has_dead_letters = group.settings.keyed_by_offset and name.endswith(".dead")
        if versions is None or has_dead_letters:
            return
        inbox = versions.table.inbox
        check = TopicCheck(
            consumer=subscription.consumer,
            versions=versions,
            group=group,
            checkpoints=await client.call(group.checkpoints, group.topic.partitions),
            unchanged_topic_ids=self.unchanged_topic_ids,
        )
        known = await in_transaction(inbox, sessions, versions.known_topics)
        if check.is_resuming(known):
            return  # finding the highest version would read all of them
        highest = await in_transaction(inbox, sessions, partial(versions.highest, name))
        while True:
            # Another worker may have just added the topic, and stored that version.
            known = await in_transaction(inbox, sessions, versions.known_topics)
            topic = await client.call(check.admit, known, highest)
            add = partial(versions.add, topic, known)
            if topic in known or await in_transaction(inbox, sessions, add):
                return
