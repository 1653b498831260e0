"""Stores keys in which a Kafka record's position can replace a missing id."""

import json
from dataclasses import dataclass
from typing import TypeVar

from ..inbox.definition import Key
from .keys import Parts, StoredKeys, identify
from .letter import Row

_K = TypeVar("_K", bound=Key)

# For a key that was stored before the spec had a fallback. Its id takes precedence.
_NO_COORDINATES = {"topic": "unknown", "partition": 0, "offset": 0}


@dataclass(frozen=True, kw_only=True)
class FallbackKeys(StoredKeys[_K]):
    """Keeps the epoch in which a record was received, because the spec can change."""

    id_field: str
    id_column: str
    epoch: str
    former_epochs: tuple[str, ...] = ()

    def write_columns(self, key: _K) -> str:
        """Return the JSON from which `stored_key` finds the marker in any release."""
        # For a record without an id, the column's value includes the current epoch.
        stored_id = key.columns()[self.id_column]
        return json.dumps(self.to_json(key) | {self.id_field: stored_id})

    def _complete(self, parts: Parts, row: Row) -> Parts:
        parts.setdefault("coordinates", _NO_COORDINATES)
        if not parts[self.id_field]:
            parts[self.id_field] = self._recover_id(parts, row)
        return super()._complete(parts, row)

    def _recover_id(self, parts: Parts, row: Row) -> str:
        """Find the epoch of a row from an earlier release, which only hashed it."""
        position = "{topic}/{partition}/{offset}".format_map(parts["coordinates"])
        for epoch in (self.epoch, *self.former_epochs):
            candidate = f"kafka:{epoch}/{position}"
            columns = {**parts, self.id_field: candidate}
            del columns["coordinates"]
            # The identity of a mismatch includes its body.
            for body in (None, row.get("body")):
                if identify(row["consumer"], columns, body) == row["identity"]:
                    return candidate
        raise ValueError("the record belongs to an unknown epoch")
