"""Closes a connection that its next user must not get, when it returns to its pool.

Until then it stays open, because a `Connection` would reconnect without its settings.
Leaving it to the next checkout would keep its locks for as long as the pool is idle.
"""

from typing import Any

from sqlalchemy import Pool, StaticPool

from ..sqlalchemy_internals import listen_at_any_time

# The key in `Connection.info`, which SQLAlchemy clears for each new connection.
_REASONS = "inboxgen_reasons_to_close"


def retire(pool: Pool, info: dict[Any, Any], reason: object) -> None:
    """Have the pool close the connection with this `info`, instead of keeping it."""
    info.setdefault(_REASONS, set()).add(reason)
    is_shared = isinstance(pool, StaticPool)  # Another session may still be using it.
    listen_at_any_time(pool, "checkin", _close_at_checkout if is_shared else _close)


def reinstate(info: dict[Any, Any], reason: object) -> None:
    """Withdraw one reason to close a connection."""
    info.get(_REASONS, set()).discard(reason)


def _close(_driver: object, entry: Any) -> None:
    if entry.info.get(_REASONS):
        entry.invalidate()


def _close_at_checkout(_driver: object, entry: Any) -> None:
    if entry.info.get(_REASONS):
        entry.invalidate(soft=True)
