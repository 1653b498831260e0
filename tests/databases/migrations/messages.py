"""Numbered messages for the replicas, and their keys in each release."""

from collections.abc import Callable, Mapping
from typing import Any
from uuid import UUID

KINDS: Mapping[str, Callable[[str], object]] = {
    "string": str,
    "bigint": int,
    "uuid": lambda text: UUID(int=int(text) + 1),
}


def content(number: int, consumer: str) -> dict[str, Any]:
    """Build the message body. For a consumer that ignores older versions, each is a new order's first version."""
    return {"message": number, "consumer": consumer, "order_id": UUID(int=number + 1), "version": 1}


def message_key(package: Any, values: Mapping[str, str], number: int) -> Any:
    """Build the MessageKey from those of the `Case.values` that this package has fields for."""
    found = {}
    for field in package.MessageKey.__dataclass_fields__:
        kind, _, text = values[field].partition(":")
        found[field] = KINDS[kind](text.format(n=number, third=number % 3))
    return package.MessageKey(**found)
