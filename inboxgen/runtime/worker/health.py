"""Decides whether a loop is healthy, and whether it is alive.

A healthy loop makes progress or polls an empty source. One that keeps trying to reach
the database or the broker is unhealthy but alive, because a restart would not help.
"""

from logging import Logger
from time import monotonic

STALL_SECONDS = 60  # the default of --stall-timeout, unless a lease or lock is longer
# After its delay and this margin, another worker must have received the failed message.
_OUTAGE_MARGIN_SECONDS = 15
_LIMIT_LOG_SECONDS = 60  # a loop can reach a limit again after every message


class Health:
    """The progress of one loop."""

    def __init__(self, consumer: str, stall_seconds: float, log: Logger) -> None:
        self.is_receiving = False
        self._consumer = consumer
        self.stall_seconds = stall_seconds
        self._log = log
        self._progress_at = monotonic()
        self._active_at = monotonic()  # in the future during a pause
        self._outage_ends = 0.0
        self._was_stalled = False
        self._is_blocked = False
        self._next_limit_log = 0.0

    @property
    def in_outage(self) -> bool:
        """Whether the latest message failed because the database is unusable."""
        return monotonic() < self._outage_ends

    @property
    def is_alive(self) -> bool:
        """Whether the loop's calls return within the stall timeout, if only to fail."""
        last_seen = max(self._active_at, self._progress_at)
        return monotonic() - last_seen <= self.stall_seconds

    def record_activity(self, pause_seconds: float = 0) -> None:
        """Record that the loop does not hang, and how long it is about to pause."""
        self._active_at = monotonic() + pause_seconds

    def record_poll(self) -> None:
        """Record that the broker has answered, with or without messages."""
        self.is_receiving = True
        self._progress_at = monotonic()

    def record_wait(self) -> None:
        """Record that the loop is waiting for a reason, such as another's suspect."""
        self._progress_at = monotonic()

    def record_decision(self, is_outage: bool, delay: float) -> None:
        """Record that an attempt to process a message has ended."""
        self._progress_at = monotonic()
        self._outage_ends = 0.0
        if is_outage:
            self._outage_ends = self._progress_at + delay + _OUTAGE_MARGIN_SECONDS

    def record_blockage(self, by_broker: bool, limit: str | None) -> None:
        """Record whether the broker or a limit holds messages up, and log the limit."""
        self._is_blocked = by_broker or limit is not None
        if limit is not None and monotonic() >= self._next_limit_log:
            self._next_limit_log = monotonic() + _LIMIT_LOG_SECONDS
            self._log.error(
                "%s: failing messages block all others: %s", self._consumer, limit
            )

    def check(self) -> bool:
        """Return whether the loop is healthy, and log the beginning of a stall."""
        is_waiting = not self.is_receiving or self.in_outage
        if is_waiting and self.is_alive:
            self._was_stalled = False
            return False  # an outage has its own log lines
        is_stalled = monotonic() - self._progress_at > self.stall_seconds
        if is_stalled and not self._was_stalled:
            self._log.error(
                "%s: no progress for %g seconds. Check your code, the database and "
                "the broker, or raise --stall-timeout.",
                self._consumer,
                self.stall_seconds,
            )
        self._was_stalled = is_stalled
        return not (is_waiting or is_stalled or self._is_blocked)
