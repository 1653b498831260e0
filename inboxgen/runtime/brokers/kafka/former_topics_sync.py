# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Keeps a former topic's offsets out of `ignore_older` when dead letters return."""

from collections.abc import Mapping
from dataclasses import dataclass
from functools import partial
from typing import TypeVar

from ...consume.own_work_sync import in_transaction
from ...decoding.delivery import Delivery
from ...decoding.errors import Undecodable
from ...decoding.items import Item
from ...deliveries.steps_sync import Call
from ...inbox.definition import Key
from ...sessions.factories_sync import Factory
from .offset_versions import OffsetVersions

_K = TypeVar("_K", bound=Key)


@dataclass(frozen=True)
class FormerTopics:
    """The check for `replay`, and a Lookup for records from the dead-letter topic."""

    consumers: Mapping[str, OffsetVersions]  # by the name in the spec

    def problem(
        self, sessions: Factory, consumer: str, delivery: Delivery
    ) -> str | None:
        """Return why a dead letter's offset cannot serve as a version, if it cannot."""
        versions = self.consumers.get(consumer)
        if versions is None:
            return None
        find = partial(versions.replay_problem, delivery)
        return in_transaction(versions.table.inbox, sessions, find)

    def applies_to(self, call: Call[_K], item: Item) -> bool:
        """Return whether the record's position is that of an earlier record."""
        is_copy = "is_copy" in item.delivery.envelope.properties
        return is_copy and call.consumer in self.consumers

    def run(self, call: Call[_K], item: Item, key: _K) -> _K:
        """Dead-letter a former topic's record again, and otherwise return its key."""
        if self.applies_to(call, item):
            problem = self.problem(call.sessions, call.consumer, item.delivery)
            if problem:
                raise Undecodable(problem)
        return key
