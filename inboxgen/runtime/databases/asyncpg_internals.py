"""Finds an asyncpg connection that can no longer commit. No public name shows that."""

from typing import Any


def has_failed_begin(connection: Any) -> bool:
    """After an interrupted BEGIN, asyncpg turns each transaction into a savepoint."""
    outermost = getattr(connection.driver_connection, "_top_xact", None)
    return "state:failed" in repr(outermost)
