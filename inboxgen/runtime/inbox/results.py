"""Serializes handler results. They are stored in markers and returned on redelivery."""

import json
from collections.abc import Callable
from dataclasses import dataclass
from decimal import Decimal
from typing import Any, Generic, TypeVar

from ..support.text import describe
from .definition import InboxDefinition

_R = TypeVar("_R")
# The JSON is ASCII, so this fits the 65,535 bytes of a MySQL TEXT column.
_MAX_JSON_LENGTH = 60_000


def _dump_with_decimals(value: Any) -> str:
    """Write each Decimal as a number with a capital E, which no float has."""
    match value:
        case Decimal() if value.is_finite():
            return f"{value:E}"
        case {**fields} if all(isinstance(name, str) for name in fields):
            pairs = (
                f"{json.dumps(name)}: {_dump_with_decimals(fields[name])}"
                for name in fields
            )
            return "{" + ", ".join(pairs) + "}"
        case [*items]:
            return "[" + ", ".join(map(_dump_with_decimals, items)) + "]"
        case _:
            return json.dumps(value)


def _parse_fraction(text: str) -> Decimal | float:
    return Decimal(text) if "E" in text else float(text)


_DECODER = json.JSONDecoder(parse_float=_parse_fraction)


@dataclass(frozen=True, slots=True)
class Codec(Generic[_R]):
    """Converts one result type to and from JSON-compatible values."""

    result: type[_R]
    version: str  # A hash of the type's field names and field types.
    encode: Callable[[_R], dict[str, object]]
    decode: Callable[[Any], _R]

    def dump(self, result: _R) -> str:
        """Serialize a result as JSON.

        Raises TypeError if it has the wrong type, and ValueError if it is too long.
        """
        if not isinstance(result, self.result):
            raise TypeError(
                f"the handler must return {self.result.__name__}, got {result!r}. "
                "Change the handler, or the consumer's `result` in the spec."
            )
        stored = [self.version, self.encode(result)]
        try:
            text = json.dumps(stored)
        except TypeError:  # The decoder can read fractions in `json` fields as Decimal.
            text = _dump_with_decimals(stored)
        if len(text) > _MAX_JSON_LENGTH:
            raise ValueError(
                f"a result must have at most {_MAX_JSON_LENGTH} characters as JSON, "
                f"got {len(text)}. Store the data elsewhere and return its id."
            )
        return text

    def load(self, inbox: InboxDefinition, text: str | None) -> _R | None:
        """Deserialize a stored result. Return None if it is absent or unreadable."""
        if text is None:
            return None
        try:
            version, fields = _DECODER.decode(text)
            if version == self.version:
                return self.decode(fields)
            reason = f"the fields of {self.result.__name__} have changed"
        except Exception as error:
            # The message is still a duplicate. Raising would only have it redelivered.
            reason = describe(error)
        inbox.log.warning("cannot read a stored result, returning None: %s", reason)
        return None
