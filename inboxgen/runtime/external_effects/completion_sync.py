# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Marks a message as done after its external effect has happened."""

import time
from collections.abc import Callable
from typing import Any, TypeVar

from sqlalchemy.exc import DBAPIError
from sqlalchemy.orm import Session

from ..claims.classifier import Verdict
from ..inbox.definition import Codec, InboxDefinition, MarkerStatement
from ..inbox.markers import expect_none
from ..inbox.outcomes import Report
from ..support.text import describe
from .lease_sync import Lease
from .leases import Found

_R = TypeVar("_R")
_RETRY_SECONDS = 0.1

# Runs in the transaction that completes the marker, and passes the result on.
Completion = Callable[[Session, Any], Any]


def pass_through(_session: Session, result: _R) -> _R:
    """Stand in for the handler in a transaction that only changes the marker."""
    return result


def complete(
    lease: Lease, result: _R, codec: Codec[_R] | None, completion: Completion
) -> Report[_R]:
    """Mark the message as done, retrying until the lease expires."""
    inbox = lease.effects.inbox
    if inbox.result and not _can_store(lease, result, codec):
        codec = None
    marking = lease.marking(codec)
    step = MarkerStatement(
        lease.effects.statements.complete, {"inbox__token": lease.token}
    )
    last_reason = None
    while True:
        try:
            report = marking.consume_anew(result if codec else None, completion, step)
        except Exception as error:
            if not _is_database_error(inbox, error) or not lease.remaining():
                raise
            reason = describe(error)
            if reason != last_reason:
                inbox.log.warning("%s: retrying completion: %s", lease.label, reason)
            last_reason = reason
        else:
            if report.status == "processed":
                return Report("processed", result)
            found = lease.found(report)
            if found and not _owns(lease, found, "in progress"):
                return _report_lost_claim(lease, found, result)
            if not lease.remaining():
                return report
        time.sleep(_RETRY_SECONDS)


def _can_store(lease: Lease, result: _R, codec: Codec[_R] | None) -> bool:
    inbox = lease.effects.inbox
    try:
        if codec:
            codec.dump(result)
        else:
            expect_none(inbox, result)
    except Exception as error:
        # The effect has happened. Raising would have it repeated or parked.
        reason = describe(error)
        inbox.log.error("%s: completing without a result: %s", lease.label, reason)
        return False
    return True


def _report_lost_claim(lease: Lease, found: Found, result: _R) -> Report[_R]:
    """Report a marker that is no longer this worker's open claim."""
    if _owns(lease, found, "done"):
        # An earlier try committed, but the database's reply was lost.
        return Report("processed", result)
    lease.effects.inbox.log.error(
        "%s: the handler finished after its lease of %ss expired, so the effect "
        "may happen twice. Increase `lease` in the spec, or call claim.extend().",
        lease.label,
        lease.policy.lease,
    )
    retry_after = None if found.state == "done" else found.left
    return Report("lease lost", retry_after=retry_after)


def _owns(lease: Lease, found: Found, state: str) -> bool:
    """Return whether the marker has this worker's token and the given state."""
    return found.token == lease.token and found.state == state


def _is_database_error(inbox: InboxDefinition, error: Exception) -> bool:
    # Pool timeouts and some connection errors are not DBAPIErrors.
    is_transient = inbox.classifier.classify(error) is Verdict.TRANSIENT
    return is_transient or isinstance(error, DBAPIError)
