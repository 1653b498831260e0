"""The notes that `inboxgen new` prints about broker settings."""

from dataclasses import replace

from inboxgen.changes.broker_names import changed_name_notes, task_order_notes
from inboxgen.model import Inbox
from inboxgen.repository.lock.file import Lock
from inboxgen.spec.formats import format_duration


def broker_notes(inbox: Inbox, lock: Lock | None) -> tuple[str, ...]:
    """Return notes about added, removed and changed broker-side names, and about a retention that may be too short."""
    recorded = replace(lock.inbox, history=inbox.history) if lock and lock.spec_lines else None
    notes = task_order_notes(recorded, inbox)
    if recorded:
        notes += changed_name_notes(recorded, inbox)
    if inbox.retention and inbox.retention.recommended:
        notes.append(
            "with Kafka's default segment.ms, a record can outlive its marker: raise `retention` to "
            f"{format_duration(inbox.retention.recommended)}, or set `broker.segment` to the topic's segment.ms"
        )
    return tuple(notes)
