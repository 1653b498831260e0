"""Converts a message's key to and from the columns of its dead letter."""

import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from hashlib import sha256
from typing import Any, Generic, TypeVar

from ..inbox.definition import Key
from ..support.placeholders import accepting_placeholders
from .letter import Row

_K = TypeVar("_K", bound=Key)
Parts = dict[str, Any]  # the JSON values of a key, by field


def identify(
    consumer: str, key: Mapping[str, object], body: bytes | None = None
) -> bytes:
    """Hash the key's column values, the body, or both, into a row's identity."""
    body_digest = None if body is None else sha256(body).digest()
    parts = [consumer, *key.values(), body_digest]
    return sha256(json.dumps(parts, default=str).encode()).digest()


@dataclass(frozen=True, kw_only=True)
class StoredKeys(Generic[_K]):
    """The JSON form of an inbox's keys, and how the spec has changed it."""

    fields: tuple[str, ...]
    to_json: Callable[[_K], Parts]
    from_json: Callable[[Parts], _K]  # raises KeyError if a field is missing
    # The current names of key fields that were renamed.
    renamed: Mapping[str, str] = field(default_factory=dict[str, str])
    # The values that existing markers received when a field was added to the key.
    backfills: Parts = field(default_factory=Parts)
    # The columns that the key may have had before it was extended, newest first.
    former_columns: tuple[tuple[str, ...], ...] = ()

    def write_columns(self, key: _K) -> str:
        """Return the JSON from which `stored_key` finds the marker in any release."""
        return json.dumps(self.to_json(key))

    def stored_key(self, row: Row) -> _K | None:
        """Return the key of a dead letter's marker, allowing for changes of the spec.

        Returns None if the row has no key, or one that does not fit the current spec.
        """
        with accepting_placeholders():
            return self._read(row)

    def has_placeholder(self, row: Row) -> bool:
        """Detect an id such as "None", under which an earlier release stored rows."""
        with accepting_placeholders() as placeholders:
            self._read(row)
        return bool(placeholders)

    def is_ambiguous(self, row: Row) -> bool:
        """Return whether a dead letter's key can match another message's marker."""
        return bool(self.removed_fields(row)) or self.has_placeholder(row)

    def removed_fields(self, row: Row) -> list[str]:
        """Return the fields of a dead letter's key that the spec no longer has.

        Without them, the key can match the marker of a different message.
        """
        # A Kafka record's coordinates are stored with its key, but are not a field.
        known = {*self.fields, *self.renamed, "coordinates"}
        parts: Parts = json.loads(row["key_columns"] or row["message_key"] or "{}")
        return [name for name in parts if name not in known]

    def added_fields(self, row: Row) -> list[str]:
        """Return the fields for which a dead letter's key has only the backfill."""
        stored = row["key_columns"] or row["message_key"]
        if not stored or not self.backfills:
            return []
        present = {self.renamed.get(name, name) for name in json.loads(stored)}
        return [name for name in self.backfills if name not in present]

    def _read(self, row: Row) -> _K | None:
        stored = row["key_columns"] or row["message_key"]
        if not stored:
            return None
        parts: Parts = json.loads(stored)
        parts = {self.renamed.get(name, name): value for name, value in parts.items()}
        try:
            return self.from_json(self._complete(parts, row))
        except (AttributeError, KeyError, TypeError, ValueError):
            return None

    def _complete(self, parts: Parts, row: Row) -> Parts:
        """Add what the key lacked when the row was stored."""
        return self.backfills | parts
