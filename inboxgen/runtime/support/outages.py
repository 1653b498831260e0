"""Logs when an outage begins and ends, instead of each attempt in between."""

import re
from logging import Logger
from math import inf
from threading import Lock
from time import monotonic
from weakref import WeakSet

from .repeats import Repeats

# Such as a port or a request id, which can differ in each attempt.
_WORD_WITH_DIGIT = re.compile(r"[\w-]*\d[\w-]*")


class Outage:
    """The state of one dependency, which all loops of a process share.

    Each line starts with `name`. In the methods, `started` is the value of monotonic()
    before the attempt: one that predates the last change of state proves nothing.
    """

    def __init__(self, log: Logger, name: str) -> None:
        self._log = log
        self._name = name
        self._lock = Lock()
        self._is_ongoing = False
        self._changed_at = -inf
        self._reasons = Repeats()
        self._waiting_loops: WeakSet[object] = WeakSet()

    def record_failure(
        self, text: str, *, reason: str = "", loop: object = None, started: float = inf
    ) -> bool:
        """Log `text` if it begins the outage or has a new reason. Return whether so.

        `reason` is the part of `text` to compare, by default all of it. With `loop`,
        the outage lasts until that loop has succeeded.
        """
        with self._lock:
            if not self._is_ongoing and started < self._changed_at:
                return False
            if loop is not None:
                self._waiting_loops.add(loop)
            occurrence = self._reasons.record(_WORD_WITH_DIGIT.sub("", reason or text))
            if not self._is_ongoing:
                self._is_ongoing = True
                self._changed_at = monotonic()
                self._log.error("%s began: %s", self._name, text)
            elif occurrence.is_due:
                details = (self._name, monotonic() - self._changed_at, text)
                self._log.error("%s continues after %.0f s: %s", *details)
            return occurrence.is_due

    def record_success(self, *, loop: object = None, started: float = inf) -> None:
        """Log the end of the outage, if there is one and no other loop is waiting."""
        if not self._is_ongoing:  # this runs for every message, so avoid the lock
            return
        with self._lock:
            if loop is not None:
                self._waiting_loops.discard(loop)
            has_recovered = started >= self._changed_at and not self._waiting_loops
            if self._is_ongoing and has_recovered:
                self._end()

    def _end(self) -> None:
        seconds = monotonic() - self._changed_at
        self._is_ongoing = False
        self._changed_at = monotonic()
        self._reasons = Repeats()
        # Python's default level would show the beginning, but hide an INFO line.
        self._log.warning("%s ended after %.0f s", self._name, seconds)
