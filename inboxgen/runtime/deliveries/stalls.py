"""Warns of a message that stays "in progress", which is otherwise logged at INFO.

On PostgreSQL, a vanished worker's transaction is `idle in transaction` in
pg_stat_activity.
"""

from logging import Logger
from threading import Lock
from time import monotonic
from typing import NamedTuple

from ..support.repeats import Repeats
from ..support.text import printable
from .rules import Ending

_WARN_AFTER_SECONDS = 120
_MAX_MESSAGES = 1000
_FORGET_AFTER_SECONDS = 900  # another process has probably finished the message
_CLOCK_TOLERANCE_SECONDS = 5  # a lease is read on the database's clock

_LOCK_ADVICE = (
    "Another transaction holds its lock. Unless a handler is that slow, look in the "
    "database for the open transaction of a worker that has vanished, and end it"
)
_LEASE_ADVICE = (
    "Another worker's lease has {:.0f} s left, which is no fault if its handler is "
    "still running. If that worker has vanished, the message waits for the lease to "
    "expire: prefer a short `lease` with extend() to a long one"
)


class _Wait(NamedTuple):
    """A message's wait for another worker. The times are values of monotonic()."""

    since: float
    seen_at: float
    lease_end: float


class Stalls:
    """The messages that one process has found in progress. Threads can share it."""

    def __init__(self, log: Logger) -> None:
        self._log = log
        self._lock = Lock()
        self._waits: dict[tuple[str, str], _Wait] = {}  # the longest unseen is first
        self._warnings = Repeats()

    def record(self, consumer: str, key: object, ending: Ending) -> None:
        """Take account of an attempt that did not finish its message."""
        name = printable(key)
        with self._lock:
            previous = self._waits.pop((consumer, name), None)
            if ending.reason != "in progress":
                return
            now = monotonic()
            lease_end = now + (ending.lease_seconds or 0)
            since = now
            if previous:
                extension = lease_end - previous.lease_end
                # A renewed lease shows that its worker is alive.
                if not ending.lease_seconds or extension < _CLOCK_TOLERANCE_SECONDS:
                    since = previous.since
            if self._make_room(now):
                self._waits[consumer, name] = _Wait(since, now, lease_end)
        if now - since >= _WARN_AFTER_SECONDS:
            self._warn(consumer, name, now - since, ending.lease_seconds)

    def _make_room(self, now: float) -> bool:
        """Keep the recent waits, or with too many, none would last long enough."""
        if len(self._waits) >= _MAX_MESSAGES:
            message, wait = next(iter(self._waits.items()))
            if now - wait.seen_at < _FORGET_AFTER_SECONDS:
                return False
            del self._waits[message]
        return True

    def _warn(
        self, consumer: str, name: str, seconds: float, lease_seconds: float | None
    ) -> None:
        # One vanished worker can hold many messages. A lease must not hide a lock.
        if not self._warnings.record((consumer, lease_seconds is None)).is_due:
            return
        advice = _LOCK_ADVICE
        if lease_seconds is not None:
            advice = _LEASE_ADVICE.format(lease_seconds)
        self._log.warning(
            "%s, %s: still in progress after %.0f s. %s",
            consumer,
            name,
            seconds,
            advice,
        )
