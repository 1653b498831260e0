# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Recognizes a CloudEvent that has already been received in the other mode.

The markers of such an inbox hold the id and source of a binary-mode event
percent-encoded, and those of a structured event unchanged. One event can therefore have
several keys.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Generic, TypeVar

from ..consume.own_work_sync import in_transaction
from ..decoding.items import Item
from ..inbox.definition import InboxDefinition, Key
from ..sessions.factories_sync import Factory
from .marker_search import first_marked
from .steps_sync import Call

_K = TypeVar("_K", bound=Key)


@dataclass(frozen=True, kw_only=True)
class EncodedIds(Generic[_K]):
    """A Lookup that finds the spelling under which an event has a marker."""

    inbox: InboxDefinition
    stored_names: Mapping[str, str]  # of the consumers that write markers
    key_of: Callable[[Item], _K]
    # The event's key in every usual spelling, in the same order in any mode.
    possible_keys: Callable[[Item], Sequence[_K]]
    # Returns the first key, in a form that is claimed together with the second.
    with_alias: Callable[[_K, _K], _K]

    def applies_to(self, call: Call[_K], item: Item) -> bool:
        """Return whether the event has another key in the other mode."""
        own = self.key_of(item)
        return any(key != own for key in self.possible_keys(item))

    def run(self, call: Call[_K], item: Item, key: _K) -> _K:
        """Return the key under which to claim the event."""
        return self.marked_key(call.sessions, call.consumer, item)

    def marked_key(self, sessions: Factory, consumer: str, item: Item) -> _K:
        """Return the event's key that has a marker, or else the delivery's own key."""
        own = self.key_of(item)
        spellings = self.possible_keys(item)
        others = [key for key in spellings if key != own]
        if not others or consumer not in self.stored_names:
            return own
        inbox, name, keys = self.inbox, self.stored_names[consumer], [own, *others]
        marked = in_transaction(
            inbox,
            sessions,
            lambda connection: first_marked(connection, inbox, name, keys),
        )
        if marked is not None:
            return marked
        # The lookup cannot see a concurrent delivery, so all modes also claim this key.
        alias = spellings[0]
        return own if alias == own else self.with_alias(own, alias)
