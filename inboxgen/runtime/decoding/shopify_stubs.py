"""Keeps a handler from taking Shopify's link to a large payload for the payload.

Such a *stub* has none of the data, so each optional field would be None:
https://shopify.dev/docs/apps/build/events/delivery-structure
"""

from contextlib import suppress
from typing import Any, TypeVar

from .errors import Undecodable
from .items import Item
from .values import field_names

_Message = TypeVar("_Message")


def unless_stub(message: _Message, item: Item, *content: str) -> _Message:
    """Return the message. Raise Undecodable if it lacks the link of its stub.

    `content` has the steps from the body to the message's fields.
    """
    url = _payload_url(item, content)
    if url and not _contains(message, url):
        raise Undecodable(
            "the payload was too large, so Shopify sent a `payload_url` that expires. "
            "Add the field `payload_url: string?` to the message, and download the "
            "payload in the handler"
        )
    return message


def _payload_url(item: Item, content: tuple[str, ...]) -> str:
    with suppress(Undecodable):  # A body that is not an object is no stub.
        for depth in range(len(content) + 1):  # A relay can wrap the stub.
            match item.body().at(*content[:depth]).fields():
                case {"payload_url": str(url), "payload_size_bytes": _}:
                    return url
                case _:
                    continue
    return ""


def _contains(value: Any, url: str) -> bool:
    """Search by value, because a field can have another name, or be nested."""
    parts: list[object]
    match value:
        case {**fields}:
            parts = list(fields.values())
        case _ if names := field_names(value):
            parts = [getattr(value, name) for name in names]
            parts.append(getattr(value, "model_extra", None))
        case _:
            return url in str(value)  # Such as Pydantic's HttpUrl.
    return any(_contains(part, url) for part in parts)
