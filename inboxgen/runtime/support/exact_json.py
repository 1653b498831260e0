"""Reads and writes JSON without rounding its numbers."""

import json
from collections.abc import Callable
from secrets import token_hex
from typing import Any


class Number:
    """A JSON number, as its sender wrote it."""

    def __init__(self, text: str) -> None:
        self._text = text

    def __repr__(self) -> str:
        return self._text


def loads(content: str | bytes) -> object:
    """Parse JSON, with a Number for each number."""
    return json.loads(content, parse_float=Number, parse_int=Number)


def dumps(
    value: object, default: Callable[[Any], str | Number] = str, **options: Any
) -> str:
    """Serialize like `json.dumps`, but write each Number with its original digits."""
    # The encoder writes a number only from a float, so it gets a placeholder instead.
    # The placeholder is random, because a sender could put a fixed one in a string.
    placeholder = token_hex(16)
    numbers: list[Number] = []

    def encode(item: object) -> str:
        encoded = item if isinstance(item, Number) else default(item)
        if isinstance(encoded, str):
            return encoded
        numbers.append(encoded)
        return placeholder

    first, *rest = json.dumps(value, default=encode, **options).split(
        f'"{placeholder}"'
    )
    return first + "".join(
        f"{number}{text}" for number, text in zip(numbers, rest, strict=True)
    )
