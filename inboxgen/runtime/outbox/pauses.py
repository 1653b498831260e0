"""Remembers which destinations a relay leaves alone after failures.

New messages, first retries and later retries have separate pauses, so that rows that
keep failing do not hold back others. Times are on the caller's monotonic clock.
"""

from collections import deque

from .message import OutgoingMessage
from .waves import Waves

_FIRST_RETRY_SECONDS = 1


class Pauses:
    """When each destination's pauses end."""

    def __init__(self) -> None:
        self._by_new: dict[str, float] = {}
        self._by_first_retry: dict[str, float] = {}
        self._by_later_retry: dict[str, float] = {}
        self._first_retries_due: deque[tuple[float, str]] = deque()

    def add(self, failed: OutgoingMessage, ends: float) -> None:
        """Pause the destination of a message that has just failed."""
        if failed.attempts == 0:
            self._by_new[failed.to] = ends
        elif failed.attempts == 1:
            self._by_first_retry[failed.to] = ends
        else:
            self._by_later_retry[failed.to] = ends

    def expect_first_retries(self, settled: Waves, now: float) -> None:
        """Note when the messages that have failed for the first time are due."""
        for to in {message.to for message, _ in settled.failed if not message.attempts}:
            self._first_retries_due.append((now + _FIRST_RETRY_SECONDS, to))

    def destinations(self, now: float, *, retries: bool) -> list[str]:
        """Return the destinations whose new messages, or retries, are paused."""
        # A batch starts with the fewest attempts, so the first retry is sent before the
        # other rows can cause the next pause.
        while self._first_retries_due and self._first_retries_due[0][0] <= now:
            _, to = self._first_retries_due.popleft()
            self._by_later_retry.pop(to, None)
        kinds = (
            [self._by_first_retry, self._by_later_retry] if retries else [self._by_new]
        )
        return [to for pauses in kinds for to, ends in pauses.items() if ends > now]
