"""Generic SQLAlchemy column types. The binary type has no length, so the runtime enforces it."""

from typing import Any

from sqlalchemy import BigInteger, DateTime, LargeBinary, String, Text, Uuid
from sqlalchemy.types import TypeEngine

from inboxgen.model import KeyType, Kind


def key_type(key: KeyType, *, collation: str) -> TypeEngine[Any]:
    """Return the column type for `key`. `collation` must compare strings byte by byte."""
    match key.kind:
        case Kind.UUID:
            return Uuid()
        case Kind.STRING | Kind.ASCII:
            return String(key.length, collation=collation)
        case Kind.BYTES | Kind.DIGEST | Kind.LONG_BYTES:
            return LargeBinary()
        case Kind.BIGINT:
            return BigInteger()
        case Kind.WORD:
            return String(key.length)
        case Kind.TEXT | Kind.LONG_TEXT | Kind.LONG_ASCII:
            return Text()
        case Kind.UUID_TEXT:
            return String(36)
        case Kind.INSTANT:
            return instant()


def instant() -> TypeEngine[Any]:
    """Return a time-zone-aware timestamp type with microsecond precision."""
    return DateTime(timezone=True)
