"""Column types for PostgreSQL. The "C" collation compares strings byte by byte."""

from typing import Any

from sqlalchemy import BigInteger, Uuid
from sqlalchemy.types import TypeEngine

from inboxgen.dialects import types
from inboxgen.model import KeyType, Kind

instant = types.instant


def key_type(key: KeyType) -> TypeEngine[Any]:
    """Return the column type for `key`. BYTEA has no length, so the runtime enforces it."""
    if key.kind is Kind.UUID_TEXT:
        return Uuid(as_uuid=False)
    return types.key_type(key, collation="C")


def identity() -> TypeEngine[Any]:
    """Return the type of the identity column. Unlike a serial column, it needs no privilege on its sequence."""
    return BigInteger()
