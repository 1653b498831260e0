"""Conversion of spec values to stored key values and SQL literals."""

import hashlib
from uuid import UUID

from inboxgen.model import KEY_KINDS, KeyType, Kind


def empty(key: KeyType) -> str:
    """Return a placeholder value for a key column. The runtime rejects empty strings and the nil UUID in messages."""
    return KEY_KINDS[key.kind].placeholder


def stored(key: KeyType, value: str) -> int | UUID | bytes | str:
    """Convert a value from the spec to its stored form. Raises ValueError if it is invalid for the type."""
    match key.kind:
        case Kind.BIGINT:
            return int(value)
        case Kind.UUID:
            return UUID(value)
        case Kind.BYTES | Kind.LONG_BYTES:
            return value.encode()
        case Kind.DIGEST:
            return hashlib.sha256(value.encode()).digest()
        case _:
            return value


def text(value: str) -> str:
    """Return a standard SQL string literal. Spec validation rejects characters that MySQL would need escaped."""
    return "'" + value.replace("'", "''") + "'"
