"""How an attempt changes the count and the state of a message's row.

A worker that crashes, for example by running out of memory, cannot record the failure.
A redelivery is therefore counted before the handler runs, and the count is reverted if
the attempt does not fail.
"""

from ..status import (
    DEAD,
    EXPIRED,
    FAILING,
    HANDLER_FAILED,
    IN_FLIGHT,
    MISMATCH,
    PERMANENT,
    RETRYING,
    WORKER_CRASHED,
    LetterStatus,
    Transition,
)

# A redelivery of these dead letters does not run the handler again.
_FINAL_REASONS = (MISMATCH, PERMANENT)


def may_run(status: LetterStatus, max_failures: int) -> bool:
    """Return whether the message gets another attempt."""
    return status.attempts < max_failures and status.reason not in _FINAL_REASONS


def count_in_advance(status: LetterStatus, max_failures: int) -> LetterStatus:
    """Count an attempt that is about to start, or dead-letter the message."""
    if not may_run(status, max_failures):
        reason = WORKER_CRASHED if status.reason == IN_FLIGHT else status.reason
        return status._replace(state=DEAD, reason=reason)
    attempts = status.attempts + 1
    if status.is_dead:  # it was acknowledged, so nothing may revert it
        return status._replace(attempts=attempts)
    # Store the last attempt as dead now: if it crashes, there may be no redelivery.
    state = DEAD if attempts == max_failures else status.state
    return status._replace(attempts=attempts, state=state, reason=IN_FLIGHT)


def count_failure(status: LetterStatus, max_failures: int) -> LetterStatus:
    """Record a failure of the handler, and dead-letter the message at the limit."""
    status = _counted(status, HANDLER_FAILED)
    is_dead = status.attempts >= max_failures or status.state == DEAD
    return status._replace(state=DEAD if is_dead else FAILING)


def count_permanent_failure(status: LetterStatus, reason: str) -> LetterStatus:
    """Record a failure that a redelivery cannot fix."""
    return _counted(status, reason)._replace(state=DEAD)


def count_retry(status: LetterStatus, max_failures: int) -> LetterStatus:
    """Record a failure that is limited by the message's age instead of a count."""
    status = revert_count(status)._replace(retries=status.retries + 1)
    if status.is_dead:
        return status
    # Age alone is not enough: the workers may have been stopped for that long.
    if status.is_old and status.retries >= max_failures:
        return status._replace(state=DEAD, reason=EXPIRED)
    return status._replace(reason=RETRYING)


def keep_uncounted(status: LetterStatus) -> LetterStatus:
    """Revert the count in advance, but keep the row, so that the message is listed.

    The table accepted writes before and after the attempt, so the error may affect only
    this message. It may also be another database's outage, so it has no age limit.
    """
    reverted = revert_count(status)
    if status.reason == IN_FLIGHT and reverted.attempts == 0:
        return reverted._replace(reason=RETRYING)
    return reverted


def revert_count(status: LetterStatus) -> LetterStatus:
    """Revert the count in advance, if there is one."""
    if status.reason != IN_FLIGHT:
        return status
    reason = RETRYING if status.retries else HANDLER_FAILED
    return status._replace(attempts=status.attempts - 1, state=FAILING, reason=reason)


def after_count_in_advance(record: Transition, status: LetterStatus) -> LetterStatus:
    """Apply `record` without a second count. A dead row does not show the first one."""
    recorded = record(status)
    return recorded._replace(attempts=status.attempts) if status.is_dead else recorded


def _counted(status: LetterStatus, reason: str) -> LetterStatus:
    attempts = status.attempts
    if status.reason != IN_FLIGHT:  # otherwise it was counted in advance
        attempts += 1
    if status.reason == MISMATCH:  # its replay must always need confirmation
        reason = MISMATCH
    return status._replace(attempts=attempts, reason=reason)
