"""Counts a request's items in its text. Parsed JSON can need 25 times the memory."""

import json
import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from ..decoding.bodies import ByMediaType
from ..decoding.delivery import Delivery
from ..decoding.errors import TooLarge
from ..decoding.items import Format

_PUNCTUATION = re.compile(r"\s*(\S)\s*")


@dataclass(frozen=True)
class ItemCount:
    """The limit on the number of items in a request."""

    format: Format
    parser: ByMediaType
    max_items: int
    path: Sequence[str] = ()  # of the list in the body
    has_list: Callable[[Delivery], bool] | None = None  # By default, every body has it.

    def check(self, delivery: Delivery) -> None:
        """Raise TooLarge for too many items, or too much decompressed text."""
        body = self.parser.decompress(delivery.body)
        if self.has_list and not self.has_list(delivery):
            return
        if len(body) <= self.max_items:
            return
        try:
            count = self._count(_Scanner(body.decode("utf-8-sig")))
        except ValueError:  # The list may be in a form, a string or another encoding.
            count = len(self.format.items_of(delivery))
        if count > self.max_items:
            raise TooLarge(f"the body has more than {self.max_items} items")

    def _count(self, scanner: "_Scanner") -> int:
        """Count the items, stopping just above the limit."""
        for name in self.path:
            scanner.punctuation("{")
            while scanner.value() != name:
                scanner.punctuation(":")
                scanner.value()
                scanner.punctuation(",")
            scanner.punctuation(":")
        scanner.punctuation("[")
        scanner.value()
        count = 1
        while count <= self.max_items and scanner.punctuation(",]") == ",":
            scanner.value()
            count += 1
        return count


class _Scanner:
    """Reads JSON text one value at a time. Unexpected text raises ValueError."""

    def __init__(self, text: str) -> None:
        self._text = text
        self._position = 0
        self._decoder = json.JSONDecoder()

    def value(self) -> object:
        value, self._position = self._decoder.raw_decode(self._text, self._position)
        return value

    def punctuation(self, allowed: str) -> str:
        match = _PUNCTUATION.match(self._text, self._position)
        if match is None or match[1] not in allowed:
            raise ValueError(f"expected one of {allowed}")
        self._position = match.end()
        return match[1]
