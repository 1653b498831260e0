"""Find the consumers that an edit adds, for the steps that connect each to its messages."""

from inboxgen.model import Inbox
from inboxgen.model.consumer import Consumer


def added_consumers(inbox: Inbox, previous: Inbox | None) -> list[Consumer]:
    """Return the consumers that `previous` lacks, or all if it is None. A renamed one keeps its stored name."""
    known = {consumer.stored_name for consumer in previous.consumers} if previous else set()
    return [consumer for consumer in inbox.consumers if consumer.stored_name not in known]
