"""Deliveries whose body has a list of messages, at the path `producer.each`."""

from abc import ABC, abstractmethod
from collections.abc import Sequence
from dataclasses import dataclass
from typing import ClassVar

from .delivery import ITEM_HEADER, UNREAD_HEADER, Delivery
from .errors import Undecodable
from .items import Format, Item, delivery_of
from .lists import Each, Search, ancestors
from .values import Value


class ListItem(Item):
    """One element of the list. Without `element`, it is looked up in the delivery."""

    def __init__(
        self, delivery: Delivery, format: "ListFormat", element: Value | None = None
    ) -> None:
        super().__init__(delivery, format)
        self._list = format
        self._element = element

    def enclosing(self, depth: int) -> Value:
        """Return the value around the item at which `each` is after `depth` steps."""
        outer = ancestors(self._find_element())[depth]
        name = ".".join(("whole_body", *self._list.each.path[:depth]))
        return self.format.root(name, outer.opened())

    def _read_body(self) -> Value:
        return self.format.as_body(self._find_element().raw)

    def _find_element(self) -> Value:
        if self._element is None:
            search = Search(self.whole_body(), self._list.each)
            self._element = self._list.only_element(self.delivery, search)
        return self._element


@dataclass(frozen=True, kw_only=True)
class ListFormat(Format, ABC):
    """Splits a delivery at its list. Subclasses decide how an item is stored."""

    has_items: ClassVar[bool] = True

    each: Each

    def item_of(self, source: Delivery | Item) -> ListItem:
        """Return `source` as an item. A delivery must hold a single message."""
        if isinstance(source, ListItem):
            return source
        return ListItem(delivery_of(source), self)

    def items_of(self, delivery: Delivery) -> Sequence[ListItem]:
        """Split a delivery into its messages. Raise Undecodable without a valid list.

        If a part of the body stays unread, the last item stands for the whole delivery.
        Decoding that item raises Undecodable, so that it is dead-lettered.
        """
        search = Search(ListItem(delivery, self).whole_body(), self.each)
        error = _unread_error(search)
        if error is None:
            return self._items(delivery, search.items)
        path = list(self.each.path)
        # The items of such a dead letter were dealt with before it was stored.
        if not search.items or delivery.headers.get(UNREAD_HEADER) == path:
            raise error
        headers = {**delivery.headers, UNREAD_HEADER: path}
        if self.indexes_items:
            headers.pop(ITEM_HEADER, None)
        unread = ListItem(delivery.with_headers(headers), self)
        return [*self._items(delivery, search.items), unread]

    def only_element(self, delivery: Delivery, search: Search) -> Value:
        """Return the element that a delivery stands for, or raise Undecodable."""
        if error := _unread_error(search):
            raise error
        if len(search.items) != 1:
            raise Undecodable(f"the body has {len(search.items)} items, not one")
        return search.items[0]

    @abstractmethod
    def _items(self, delivery: Delivery, elements: list[Value]) -> list[ListItem]:
        """Give each element a delivery that stands for it alone."""


def _unread_error(search: Search) -> Undecodable | None:
    """Return the reason to dead-letter the delivery itself, if there is one."""
    return search.index_error or search.branch_error
