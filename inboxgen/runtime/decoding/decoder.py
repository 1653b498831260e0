"""The object through which the layers above decode an inbox's deliveries."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Generic, Literal, NoReturn, TypeVar

from .delivery import Delivery
from .errors import Undecodable
from .items import Format, Item
from .kafka_records import is_tombstone
from .routing import Routes

_Key_co = TypeVar("_Key_co", covariant=True)
_TombstoneAction = Literal["ignore", "handle"]


def _no_key(item: Item) -> NoReturn:
    """Without a transport, only the application knows where a message has its key."""
    raise Undecodable("none was passed to record_failure()")


@dataclass(frozen=True, kw_only=True)
class Decoder(Generic[_Key_co]):
    """Finds the messages in a delivery, and their keys, types and fields.

    Everything here raises Undecodable for a malformed message. Consumers go by their
    names in the spec.
    """

    format: Format
    readers: Mapping[str, Callable[[Item], object]]  # Each consumer's message.
    key_of: Callable[[Item], _Key_co] = _no_key
    # Replaces `key_of` for an item that the transport has not prepared.
    key_of_request: Callable[[Item], _Key_co] | None = None
    types_of: Callable[[Item], Sequence[str]] | None = None  # If messages have types.
    routes: Sequence[Routes[object]] = ()
    # The consumers that set `tombstones`. Others decode them like any empty record.
    tombstones: Mapping[str, _TombstoneAction] = field(
        default_factory=dict[str, _TombstoneAction]
    )
    # Whether the user's decoder runs before the key is known, and may crash a worker.
    runs_user_code: bool = False
    # Recognizes a producer's test event that every consumer ignores.
    skips_test_event: Callable[[Item], bool] | None = None

    def item_of(self, source: Delivery | Item) -> Item:
        """Return `source` as an item. A delivery must hold a single message."""
        return self.format.item_of(source)

    def items_of(self, delivery: Delivery) -> Sequence[Item]:
        """Split a delivery into its messages."""
        if self.tombstones and is_tombstone(delivery):
            return [self.item_of(delivery)]  # It has no list to split.
        return self.format.items_of(delivery)

    def key_of_sample(self, item: Item) -> _Key_co:
        """Read the key of a sample or a dead letter, without the transport's help."""
        return (self.key_of_request or self.key_of)(item)

    def ignored_types(self, consumer: str, item: Item) -> Sequence[str]:
        """Return the message's types if the consumer ignores it, and otherwise none."""
        if consumer in self.tombstones and is_tombstone(item.delivery):
            return ("tombstone",) if self.tombstones[consumer] == "ignore" else ()
        for routes in self.routes:
            if routes.consumer == consumer and (types := routes.ignored_types(item)):
                return types
        if self.skips_test_event and self.skips_test_event(item):
            return ("test event",)
        return ()
