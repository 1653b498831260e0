"""Renews a batch's claim during a slow `send`, so that no other relay repeats it."""

from collections.abc import Callable
from logging import Logger
from time import monotonic

from sqlalchemy import Connection

from .attempt import Attempt

_RENEWALS_PER_CLAIM = 5  # so that the claim outlasts a short outage of the database
_UNCLAIMED_SECONDS = 300


class ClaimRenewer:
    """Renews the claims of one relay at intervals, and once when it begins to stop."""

    def __init__(
        self, claim_seconds: int, is_stopping: Callable[[], bool], log: Logger
    ) -> None:
        self._interval_seconds = claim_seconds / _RENEWALS_PER_CLAIM
        self._is_stopping = is_stopping
        self._log = log
        self._has_saved_for_stop = False

    def is_due(self, attempt: Attempt) -> bool:
        """Return whether to renew the attempt's claim now."""
        if not attempt.has_claim:
            return False
        if self._is_stopping() and not self._has_saved_for_stop:
            return True  # The process may end before the next renewal.
        return monotonic() - attempt.claimed_at >= self._interval_seconds

    def renew(self, connection: Connection, attempt: Attempt) -> None:
        """Save the progress and extend the claim, or record that the claim is lost."""
        is_stopping = self._is_stopping()
        started = monotonic()
        store, waves = attempt.store, attempt.waves
        in_flight = attempt.record_progress()
        follows_error = attempt.is_renewing
        attempt.is_renewing = True
        attempt.has_claim = store.checkpoint(connection, waves)
        attempt.is_renewing = False
        attempt.claimed_at = started
        self._has_saved_for_stop = is_stopping
        if attempt.has_claim:
            return
        if follows_error:
            # If the failed renewal took effect, nobody owns the claim and it expires.
            # Postponing the rows keeps other relays from sending them too.
            reason = "the claim could not be renewed while send was running"
            store.give_up(connection, waves, in_flight, reason, _UNCLAIMED_SECONDS)
        else:
            self._log.warning(
                "relay: lost its claim during a slow send; another relay may repeat it"
            )
