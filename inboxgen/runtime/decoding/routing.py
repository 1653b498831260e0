"""Chooses a message's class by its type, and recognizes the types to ignore."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from fnmatch import fnmatchcase
from typing import Generic, TypeVar

from ..support.text import printable
from .errors import Undecodable
from .items import Item
from .values import Value, text_if_utf8

_Message_co = TypeVar("_Message_co", covariant=True)


def type_names(value: Value) -> tuple[str, ...]:
    """Read a type, or a list of types. Raise Undecodable for none."""
    members = value.elements() if type(value.raw) in (list, tuple) else [value]
    names = tuple(member.convert("type", (str, int), str) for member in members)
    if not any(names):
        raise value.error("is empty")
    return names


def require_published_type(item: Item, name: str) -> None:
    """Raise Undecodable if an outbox has published the item as another message."""
    published = text_if_utf8(item.delivery.headers.get("inbox-type", name))
    if published != name:
        found = printable(str(published), limit=200)
        raise Undecodable(
            f"the message was published as {found}, not as {name}. "
            "Add `producer: {type: header.type}` to the spec, and list each type in "
            "`handles` or `ignore`"
        )


@dataclass(frozen=True)
class Routes(Generic[_Message_co]):
    """The types that one consumer handles or ignores."""

    consumer: str
    types_of: Callable[[Item], Sequence[str]]
    handles: Mapping[str, Callable[[Item], _Message_co]]  # The reader of each type.
    ignore: Sequence[str] = ()  # Patterns for fnmatch.

    def read(self, item: Item) -> _Message_co:
        """Decode the message as the first of its types that the consumer handles."""
        types = self.types_of(item)
        for name in types:
            if name in self.handles:
                return self.handles[name](item)
        found = printable(", ".join(types), limit=200)
        handled = ", ".join(self.handles)
        raise Undecodable(
            f"{self.consumer} does not handle the type {found} (only {handled}). "
            "Add it to `handles` or `ignore` in the spec."
        )

    def ignored_types(self, item: Item) -> Sequence[str]:
        """Return the message's types if one matches `ignore` and none is handled."""
        types = self.types_of(item)
        if any(name in self.handles for name in types):
            return ()
        matches = (
            fnmatchcase(name, pattern) for name in types for pattern in self.ignore
        )
        return types if any(matches) else ()
