"""Attributes a worker's crashes to the message that caused them.

A message that may have crashed a worker runs while no other handler does, so another
crash is its own. Waiting is done by polling, which keeps the usual case, without a
suspect, free of signaling between the loops.
"""

import time
from math import inf
from threading import Lock
from typing import NamedTuple

from ..decoding.delivery import Delivery
from ..deliveries.counters import failures_of
from ..deliveries.settings import DeliverySettings
from .protocol import Message, Raw

# A handler that runs for longer is no longer waited for: it may never return.
MAX_WAIT_SECONDS = 30
CHECK_SECONDS = 0.01
_LONG_PAUSE_SECONDS = 5
# Another message's crash adds one delivery, and the release before its retry another.
_BYSTANDER_DELIVERIES = 2


class _Place(NamedTuple):
    """A loop's place in the queue for a turn."""

    since: float  # when its suspect arrived
    expires: float  # a waiting loop may hang


class Isolation:
    """Coordinates the loops of a process. Only the one with the turn runs a suspect.

    The suspect that was received first gets the next turn. A receiver can therefore
    protect the others by having the one that crashed redelivered last.
    """

    def __init__(self, loops: int) -> None:
        self.loops = loops
        self._mutex = Lock()
        self._running: dict[object, float] = {}  # when to stop waiting, by loop
        self._waiting: dict[object, _Place] = {}  # by loop
        self._owner: object = None
        self._turn_ends = 0.0
        self._is_exclusive = False
        self._report_at = inf

    def excludes(self, loop: object) -> bool:
        """Return whether another loop is running a suspect, or is about to."""
        return self._is_exclusive and self._is_taken_from(loop)

    def record_waiting(self, loop: object, since: float | None) -> None:
        """Record when the loop's next suspect was received, or None if it has none.

        The loop loses its place unless it repeats this within MAX_WAIT_SECONDS.
        """
        with self._mutex:
            if since is None:
                self._waiting.pop(loop, None)
            else:
                self._waiting[loop] = _Place(since, time.monotonic() + MAX_WAIT_SECONDS)

    def take_turn(self, loop: object) -> bool:
        """Take the turn if `loop` is next, and return whether it has the turn."""
        with self._mutex:
            if self._is_taken_from(loop):
                return False
            own = self._waiting[loop].since if loop in self._waiting else inf
            is_next = all(
                own <= place.since or place.expires < time.monotonic()
                for place in self._waiting.values()
            )
            if not is_next and self._owner is not loop:
                return False
            if self._owner is not loop:
                self._report_at = time.monotonic() + _LONG_PAUSE_SECONDS
            self._owner = loop
            self._turn_ends = time.monotonic() + MAX_WAIT_SECONDS
            return True

    def end_turn(self, loop: object) -> None:
        """Give up the turn, if `loop` has it."""
        with self._mutex:
            if self._owner is loop:
                self._owner = None
                self._is_exclusive = False

    def exclude_others(self) -> bool:
        """Keep other handlers from starting, and return whether none is running."""
        with self._mutex:
            now = time.monotonic()
            self._is_exclusive = True
            self._turn_ends = now + MAX_WAIT_SECONDS
            return all(deadline < now for deadline in self._running.values())

    def should_report_pause(self, loop: object) -> bool:
        """Return True, once per turn, if `loop` has long kept the others waiting."""
        with self._mutex:
            is_pausing = self._owner is loop and self._is_exclusive and self.loops > 1
            if not is_pausing or time.monotonic() < self._report_at:
                return False
            self._report_at = inf
            return True

    def enter(self, loop: object) -> bool:
        """Register a handler as running, or return False if it has to wait."""
        with self._mutex:
            if self.excludes(loop):
                return False
            self._waiting.pop(loop, None)  # the handler may never return
            self._running[loop] = time.monotonic() + MAX_WAIT_SECONDS
            return True

    def leave(self, loop: object) -> None:
        """Register that the loop's handler has ended."""
        with self._mutex:
            del self._running[loop]

    def _is_taken_from(self, loop: object) -> bool:
        return self._owner not in (None, loop) and time.monotonic() < self._turn_ends


def with_own_crashes(
    message: Message[Raw], settings: DeliverySettings, *, counts_exactly: bool
) -> Delivery:
    """Return the delivery, with only those crashes that count against it.

    `counts_exactly` says that the receiver's counts never include another's crash.
    """
    delivery = message.delivery
    if settings.has_table:
        if message.is_suspect and not delivery.lost:
            # The dead-letter table counts in advance, but only for a redelivery.
            return delivery._replace(lost=1)
        return delivery
    if not delivery.lost or counts_exactly or message.has_exact_count:
        return delivery
    # The broker's count may include crashes that other messages caused.
    last_attempt = settings.max_failures - 1 - failures_of(delivery._replace(lost=0))
    if 0 <= last_attempt < delivery.lost <= last_attempt + _BYSTANDER_DELIVERIES:
        return delivery._replace(lost=last_attempt)
    return delivery
