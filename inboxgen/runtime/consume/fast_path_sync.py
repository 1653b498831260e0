# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Looks for a marker before the claim, which saves most duplicates a write."""

from typing import Any, TypeVar

from sqlalchemy.exc import DBAPIError

from ..claims.classifier import Fault
from ..inbox.outcomes import Report
from ..support.text import describe
from .marking_sync import Marking

_R = TypeVar("_R")


def find_early(marking: Marking[Any, _R]) -> Report[_R] | None:
    """Return the outcome, or None to go on to the claim, which decides every race."""
    if marking.has_open_transaction():
        return None  # the lookup needs a transaction of its own
    try:
        existing = marking.find(before_claim=True)
    except DBAPIError as error:
        # The claim reports an outage.
        if marking.inbox.classifier.diagnose(error) is not Fault.UNAVAILABLE:
            marking.inbox.log.warning("fast_path lookup failed: %s", describe(error))
        return None
    if existing and marking.inbox.leases and existing.status != "duplicate":
        return None  # the claim may take over an unfinished effect
    return existing
