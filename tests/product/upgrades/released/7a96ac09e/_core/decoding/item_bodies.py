"""Gives each item a body of its own, which its dead letter can store.

An item is always decoded from that body, so a replay reads the same key and fields.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import cast

from .delivery import Delivery
from .each import ListFormat, ListItem
from .errors import TooLarge, Undecodable
from .json_text import write_json
from .lists import ancestors, is_list
from .values import MISSING, Value

_Path = tuple[str, ...]
_MAX_UNREAD_BYTES = 1024  # Per enclosing object, so that storage stays linear.


@dataclass(frozen=True, kw_only=True)
class SeparateItems(ListFormat):
    """Each item gets the body that its delivery would have without the other items."""

    max_copied_bytes: int  # For all items together. `limits.decompressed` in the spec.
    # The spec's `whole_body` paths, as the steps that each takes after leaving `each`.
    # The key is the number of steps that it shares with `each`.
    outer_paths: Mapping[int, list[_Path]] = field(
        default_factory=dict[int, list[_Path]]
    )

    def _items(self, delivery: Delivery, elements: list[Value]) -> list[ListItem]:
        bodies = self._bodies_of(elements)
        return [ListItem(delivery.with_body(body), self) for body in bodies]

    def _bodies_of(self, items: Sequence[Value]) -> list[bytes]:
        kept: dict[Value, tuple[dict[str, object], int]] = {}
        copied_bytes = 0
        bodies: list[bytes] = []
        for item in items:
            body: object = [item.raw]
            chain = ancestors(item)
            for depth in reversed(range(len(self.each.path))):
                outer = chain[depth]
                name = chain[depth + 1].name
                if self.each.path[depth] == "*" and is_list(outer):
                    body = cast("object", [body])
                    continue
                if outer not in kept:
                    kept[outer] = self._fields_to_keep(outer, name, depth)
                fields, size = kept[outer]
                copied_bytes += size
                body = cast("object", {**fields, name: body})
            if copied_bytes > self.max_copied_bytes:
                limit = f"{self.max_copied_bytes} bytes"
                raise TooLarge(f"the items read more than {limit} from `whole_body`")
            bodies.append(write_json(body))
        return bodies

    def _fields_to_keep(
        self, outer: Value, branch: str, depth: int
    ) -> tuple[dict[str, object], int]:
        """Return the fields to keep next to `branch`, and the size of the ones read."""
        if not self.outer_paths:
            return {}, 0
        read = _select(outer, self.outer_paths.get(depth, []))
        size = len(write_json(read)) if read else 0
        if not is_list(outer):
            # With the other fields too, a dead letter survives a corrected path.
            others = {
                name: raw for name, raw in outer.fields().items() if name != branch
            }
            if len(write_json(others)) <= size + _MAX_UNREAD_BYTES:
                return others, size
        return read, size


def _select(value: Value, paths: list[_Path]) -> dict[str, object]:
    """Copy what the paths read. A list becomes an object with indexes as names."""
    selected: dict[str, object] = {}
    for name in dict.fromkeys(path[0] for path in paths):
        child = value.at(name)
        if child.raw is not MISSING:
            selected[name] = _reduce(
                child, [path[1:] for path in paths if path[0] == name]
            )
    return selected


def _reduce(value: Value, paths: list[_Path]) -> object:
    if value.is_absent or () in paths:
        return value.raw
    try:
        return _select(value, paths)
    except Undecodable:  # Reading the item reports it.
        return value.raw
