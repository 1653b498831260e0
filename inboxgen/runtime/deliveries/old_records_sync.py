# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Detects a record that is so old that its marker may have been purged.

Without a marker, it is unknown whether such a record has already been processed.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from time import time
from typing import TypeVar

from ..consume.own_work_sync import in_transaction
from ..decoding.errors import Undecodable
from ..decoding.items import Item
from ..inbox.definition import InboxDefinition, Key
from .marker_search import first_marked
from .steps_sync import Call

_K = TypeVar("_K", bound=Key)


class OlderThanRetention(Undecodable):
    """The record may be a duplicate whose marker was purged."""


@dataclass(frozen=True)
class OldRecords:
    """A Lookup that dead-letters an old record, unless it is a known duplicate."""

    inbox: InboxDefinition
    stored_names: Mapping[str, str]  # of the consumers that write markers
    retention_seconds: int
    backfill_option: str = "run --backfill"  # how the user turns this check off

    def applies_to(self, call: Call[_K], item: Item) -> bool:
        """Return whether the broker stored the record before the retention period."""
        if call.backfill or call.consumer not in self.stored_names:
            return False
        stored_at = item.delivery.envelope.origin.timestamp
        if stored_at is None:
            return False
        return time() - stored_at.timestamp() > self.retention_seconds

    def run(self, call: Call[_K], item: Item, key: _K) -> _K:
        """Report an old record without a marker, and otherwise return its key."""
        if not self.applies_to(call, item) or self._has_marker(call, key):
            return key
        raise OlderThanRetention(
            "the record is older than the retention period and has no marker, so it "
            "may have been processed before. "
            "Replay its dead letter only if its effect is missing. "
            f"To apply such records as they arrive, use `{self.backfill_option}`"
        )

    def _has_marker(self, call: Call[_K], key: _K) -> bool:
        inbox, name = self.inbox, self.stored_names[call.consumer]
        marked = in_transaction(
            inbox,
            call.sessions,
            lambda connection: first_marked(connection, inbox, name, [key]),
        )
        return marked is not None
