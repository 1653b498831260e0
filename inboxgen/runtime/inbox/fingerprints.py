"""Detects a message that reuses a key with different content.

A fingerprint is the SHA-256 digest of the fields in canonical JSON, so equal values
have the same fingerprint in every process. Fingerprints are stored in markers, so the
canonical form must never change:

- The text is ASCII without whitespace, and object keys are sorted.
- Numbers have no trailing zeros (`1.5`, `2E+3`).
- Timestamps with a time zone are converted to UTC.
- Bytes are written in hexadecimal.
- Strings are not normalized.
"""

import dataclasses
import hashlib
import json
from datetime import UTC, date, datetime
from decimal import MAX_EMAX, MAX_PREC, MIN_EMIN, Context, Decimal
from typing import Any
from uuid import UUID

_EXACT = Context(prec=MAX_PREC, Emin=MIN_EMIN, Emax=MAX_EMAX)  # Never rounds.


def fingerprint_of(version: str, *fields: object) -> str:
    """Hash the field values. `version` identifies the fields' names and types.

    Raises ValueError for NaN and infinity, and TypeError for an unsupported type.
    """
    digest = hashlib.sha256(_canonical_json(fields).encode()).hexdigest()
    return f"{version}:{digest}"


def _canonical_json(value: Any) -> str:
    match value:
        case None | bool() | str():
            return json.dumps(value)
        case int() | Decimal():
            return _canonical_number(Decimal(value))
        case float():
            return _canonical_number(Decimal(repr(value)))
        case datetime():
            if value.utcoffset() is not None:
                value = value.astimezone(UTC)
            return f'"{value.isoformat()}"'
        case date():
            return f'"{value.isoformat()}"'
        case UUID():
            return f'"{value}"'
        case bytes():
            return f'"{value.hex()}"'
        case {**mapping}:
            pairs = (
                f"{_canonical_json(key)}:{_canonical_json(mapping[key])}"
                for key in mapping
            )
            return "{" + ",".join(sorted(pairs)) + "}"
        case [*items]:
            return "[" + ",".join(map(_canonical_json, items)) + "]"
        case _ if dataclasses.is_dataclass(value):  # A nested message is an object.
            names = [field.name for field in dataclasses.fields(value)]
            return _canonical_json({name: getattr(value, name) for name in names})
        case _:
            name = type(value).__name__
            raise TypeError(f"cannot fingerprint a value of type {name}")


def _canonical_number(value: Decimal) -> str:
    if not value.is_finite():
        raise ValueError(f"cannot fingerprint {value}: numbers must be finite")
    if value.is_zero():
        return "0"  # Negative zero too.
    return _EXACT.to_sci_string(value.normalize(_EXACT))
