"""Column types for SQLite. String keys need text affinity, which a column declared UUID or DATETIME lacks."""

from typing import Any

from sqlalchemy import Integer
from sqlalchemy.types import TypeEngine

from inboxgen.dialects import types
from inboxgen.model import KeyType

# Timestamps are stored as UTC strings in SQLAlchemy's format.
instant = types.instant


def key_type(key: KeyType) -> TypeEngine[Any]:
    """Return the column type for `key`. SQLite ignores lengths, so the runtime enforces them."""
    return types.key_type(key, collation="BINARY")


def identity() -> TypeEngine[Any]:
    """Return INTEGER, the only primary key type that auto-increments (https://sqlite.org/autoinc.html)."""
    return Integer()
