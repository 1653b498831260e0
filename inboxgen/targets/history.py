"""The history of a tree, according to its lock file and the current spec."""

from dataclasses import replace
from itertools import pairwise

from inboxgen.changes.broker_names import legacy_names
from inboxgen.changes.history import extend_history
from inboxgen.model import Inbox
from inboxgen.model.history import NO_HISTORY, History, KeptName
from inboxgen.repository.lock.file import Lock
from inboxgen.spec import from_normal_form
from inboxgen.spec.normal import parse_history
from inboxgen.targets.revision.recorded import recorded_schema


def history_of(inbox: Inbox, lock: Lock | None) -> History:
    """Return the recorded history, extended by the change from the recorded spec to `inbox`."""
    if lock is None or not lock.spec_lines:
        return extend_history(NO_HISTORY, inbox, inbox)
    return replace(_database_history(inbox, lock), broker_names=_kept_names(lock))


def _kept_names(lock: Lock) -> tuple[KeptName, ...]:
    if "broker_names" in (*lock.features.current, *lock.features.legacy):
        return parse_history(lock.history).broker_names
    return legacy_names(lock.inbox)


def _database_history(inbox: Inbox, lock: Lock) -> History:
    if not lock.head:
        # The first revision is being replaced. No rows exist, except for the markers in an adopted table.
        return extend_history(History(consumers=parse_history(lock.history).consumers), inbox, inbox)
    history = parse_history(lock.history) if lock.history else _recover(lock)
    return extend_history(history, recorded_schema(lock), inbox)


def without_dropped_versions(inbox: Inbox) -> Inbox:
    """Forget the earlier `ignore_older` settings once the version table is gone."""
    return inbox if inbox.version_table else replace(inbox, history=replace(inbox.history, versions=()))


def _recover(lock: Lock) -> History:
    """Derive a history from the earlier schemas in the lock file, which may predate the history entries."""
    schemas = (lock.earlier.unsettled, lock.earlier.spec_lines, lock.spec_lines)
    history = NO_HISTORY
    for old, new in pairwise(from_normal_form(lines) for lines in schemas if lines):
        history = extend_history(history, old, new)
    return history
