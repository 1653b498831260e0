"""The counter and state of a failed message.

The states and reasons in this module are stored values, shared with other releases.
"""

from collections.abc import Callable
from typing import NamedTuple

# Values of the `state` column.
FAILING = "failing"  # the broker will redeliver the message
DEAD = "dead"  # the message waits for an operator
SHARED = "shared"  # the `state` and `reason` of a row that only holds a body

# Values of the `reason` column, which can also hold the value of an Outcome.
HANDLER_FAILED = "failed"
IN_FLIGHT = "at work"  # an attempt was counted in advance and has not finished
WORKER_CRASHED = "died"
MISMATCH = "mismatch"
RETRYING = "retrying"  # the last failure was not counted
EXPIRED = "expired"  # such failures went on for longer than `max_retry_age`
PERMANENT = "permanent"  # the handler raised PermanentFailure
WAITING = "waiting"  # it was stored with its batch, and no attempt has started
TOO_LARGE = "too large"  # the row has no body, so the broker keeps the message

# The ends of a stored `error_class`. stored_names.py keeps them the same.
UNDECODABLE_ERROR = ".decoding.Undecodable"
OLD_RECORD_ERROR = ".old_records.OlderThanRetention"
# After these errors, a marker may have been committed without its effect.
ATOMICITY_ERRORS = (".guards.AtomicityError", ".batches.MarkersCommitted")
# These classes decide what a marker proves, which claim `drop` closes, and whether a
# replay needs --yes.
STATE_ERRORS = (*ATOMICITY_ERRORS, UNDECODABLE_ERROR, OLD_RECORD_ERROR)


class LetterStatus(NamedTuple):
    """The counter and state of a row. The defaults stand for a missing row."""

    attempts: int = 0
    state: str = FAILING
    reason: str = HANDLER_FAILED
    retries: int = 0  # the failures that were not counted in `attempts`
    is_old: bool = False  # it has retries, and is older than `max_retry_age`

    @property
    def is_dead(self) -> bool:
        """Whether a delivery may have been acknowledged because of this row."""
        # The last attempt is stored as dead in advance, but it still has to run.
        return self.state == DEAD and self.reason != IN_FLIGHT

    @property
    def needs_row(self) -> bool:
        """Whether there is a count to keep, or a message to list."""
        has_count = self.attempts != 0 or self.retries != 0
        return has_count or self.reason in (RETRYING, WAITING)


Transition = Callable[[LetterStatus], LetterStatus]
