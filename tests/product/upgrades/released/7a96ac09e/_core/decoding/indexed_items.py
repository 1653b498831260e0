"""Tells items apart by their position, in a body that only the user's decoder reads."""

from typing import ClassVar

from .delivery import ITEM_HEADER, Delivery
from .each import ListFormat, ListItem
from .errors import Undecodable
from .lists import Search, ancestors, is_list
from .values import Value

# An item's path, if it is in nested lists. Unlike its index, it survives a change to *.
_ITEM_PATH_HEADER = "x-inbox-item-path"


class IndexedItems(ListFormat):
    """Each item keeps the whole body, and has its position in a header."""

    indexes_items: ClassVar[bool] = True

    def only_element(self, delivery: Delivery, search: Search) -> Value:
        """Return the element that a delivery stands for, or raise Undecodable."""
        if isinstance(delivery.headers.get(ITEM_HEADER), int):
            return _stored_element(delivery, search.items)
        return super().only_element(delivery, search)

    def _items(self, delivery: Delivery, elements: list[Value]) -> list[ListItem]:
        items: list[ListItem] = []
        for index, element in enumerate(elements):
            headers = {**delivery.headers, ITEM_HEADER: index}
            headers.pop(_ITEM_PATH_HEADER, None)
            if any(map(is_list, ancestors(element)[:-1])):
                headers[_ITEM_PATH_HEADER] = element.path
            items.append(ListItem(delivery.with_headers(headers), self, element))
        return items


def _stored_element(delivery: Delivery, elements: list[Value]) -> Value:
    if path := delivery.headers.get(_ITEM_PATH_HEADER):
        matches = [element for element in elements if element.path == path]
    else:
        index = str(delivery.headers[ITEM_HEADER])
        matches = [element for element in elements if element.name == index]
    if len(matches) != 1:
        raise Undecodable(
            f"the body has {len(matches)} items at this item's position, not one. "
            "Restore the `producer.each` with which it was stored"
        )
    return matches[0]
