"""Gives up on a `send` that has not returned within the stall timeout."""

from math import ceil

from sqlalchemy import Connection

from .attempt import Attempt

# A stuck row may hang the next relay too. That one must first have time to start and
# to send the other rows.
_POSTPONE_STALL_TIMEOUTS = 5
_MIN_POSTPONE_SECONDS = 60


def give_up(connection: Connection, attempt: Attempt, stall_seconds: float) -> None:
    """Postpone the messages in flight, and leave the others to the next relay."""
    stuck = attempt.record_progress()
    reason = f"stuck: send did not return within --stall-timeout ({stall_seconds:g} s)"
    seconds = max(ceil(_POSTPONE_STALL_TIMEOUTS * stall_seconds), _MIN_POSTPONE_SECONDS)
    attempt.has_claim = False
    attempt.store.give_up(connection, attempt.waves, stuck, reason, seconds)
    attempt.is_given_up = True
