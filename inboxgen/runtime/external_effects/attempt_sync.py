# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Acquires a claim before the handler runs, and releases it if the handler fails."""

from ..inbox.outcomes import Report
from ..support.text import describe
from .claim_notes import set_claim_note, set_claim_token
from .lease_sync import BaseClaim, find_tenant
from .leases import Found


class Attempt:
    """The lifecycle methods of a claim, which handlers must not call."""

    def __init__(self, claim: BaseClaim) -> None:
        self._claim = claim
        self._lease = claim.lease
        self._policy = claim.lease.policy
        self._effects = claim.lease.effects
        self._log = self._effects.inbox.log
        self._may_be_done = False  # whether an earlier attempt had an unknown result

    def acquire(self) -> Report[None]:
        """Try to claim the message. The status is "processed" on success."""
        lease = self._lease
        if self._effects.tenant_keys:
            tenant = find_tenant(self._effects.inbox, lease.sessions)
            self._claim.idempotency_key = lease.idempotency_key(tenant)
        statement = self._effects.statements.claim
        report = lease.write(statement, self._policy.lease, self._stored_key())
        while (found := lease.found(report)) and found.is_expired:
            report = self._take_over(found)
        return report

    def release(self, error: Exception, *, has_begun: bool) -> None:
        """End the lease after `error`. The handler raised it, if it has begun."""
        # A lease of 0 expires now, with an unknown result. None stores NULL, which
        # records that no attempt has had an effect.
        seconds: int | None = 0
        state = self._policy.on_unknown
        if not has_begun or isinstance(error, self._effects.not_applied):
            state = "in progress"
            if not self._may_be_done:
                seconds = None
        else:
            set_claim_token(error, self._lease.token)
        change = self._effects.statements.change
        try:
            report = self._lease.write(change, seconds, {"inbox__new_state": state})
        except Exception as release_error:
            # The lease expires by itself, and the caller needs the handler's error.
            reason = describe(release_error)
            self._log.warning("%s: release failed: %s", self._lease.label, reason)
            self.note_unreleased(error)
            return
        if report.status != "processed":
            self.note_unreleased(error)
        elif state == "in progress":
            self._note(error, None)
        else:
            result = "the next delivery is dead-lettered without running the handler"
            self._note(error, f"the claim is marked as {state}, so {result}")

    def note_unreleased(self, error: BaseException) -> None:
        """Note for the log that `error` leaves the claim to `on_unknown`."""
        state = self._policy.on_unknown
        if state != "in progress":
            result = f"it may be marked as {state} instead of retried"
            self._note(error, f"the claim was not released, so {result}")

    def _note(self, error: BaseException, note: str | None) -> None:
        consumer = self._effects.inbox.name_in_spec(self._lease.consumer)
        set_claim_note(error, self._log, consumer, note)

    def _take_over(self, found: Found) -> Report[None]:
        """Take over an expired or released claim, or park or fail it by the policy."""
        lease = self._lease
        state = self._state_after_takeover(found)
        will_retry = state == "in progress"
        self._claim.attempt = (found.attempt or 0) + 1
        if found.idempotency_key:
            self._claim.idempotency_key = found.idempotency_key
        elif found.attempt and self._effects.tenant_keys:
            # Releases that did not store the key computed it without the tenant.
            self._claim.idempotency_key = lease.idempotency_key()
        self._may_be_done = found.leased_until is not None
        if self._may_be_done:
            self._log.warning(
                "%s: the previous attempt's result is unknown; setting the state to %r",
                lease.label,
                state,
            )
        values = {
            "inbox__token": found.token,
            "inbox__new_token": lease.token,
            "inbox__new_state": state,
        }
        report = lease.write(
            self._effects.statements.take_over,
            self._policy.lease if will_retry else 0,
            values | self._stored_key(),
        )
        if report.status == "processed" and not will_retry:
            return Report("parked")
        return report

    def _state_after_takeover(self, found: Found) -> str:
        if found.leased_until is None:  # released, because the effect did not happen
            return "in progress"
        state = self._policy.on_unknown
        window = self._policy.window
        if state == "in progress" and window and found.now - found.received_at > window:
            # The service has forgotten the key, so a retry could repeat the effect.
            return "parked"
        return state

    def _stored_key(self) -> dict[str, str]:
        return {self._effects.leases.idempotency_key.name: self._claim.idempotency_key}
