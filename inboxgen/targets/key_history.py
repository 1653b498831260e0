"""Record which revisions change the unique key, so that `probe` and `verify` can name one that is pending."""

from dataclasses import replace

from inboxgen.changes.columns import kept
from inboxgen.changes.staging import moved
from inboxgen.model import DedupKey, Inbox
from inboxgen.model.history import History, ReplacedKey, RetypedColumn
from inboxgen.repository.lock.file import Lock
from inboxgen.spec.normal import parse_history
from inboxgen.targets.revision import RenderedRevision
from inboxgen.targets.revision.recorded import earlier_schema, recorded_schema


def with_key_history(revision: RenderedRevision, lock: Lock | None) -> Inbox:
    """Return the revision's inbox, with the key changes up to that revision in its history."""
    inbox = revision.inbox
    if not lock or not lock.head:
        return inbox
    recorded = parse_history(lock.history)
    amended = {pending.revision for pending in lock.pending_revisions}
    history = replace(
        inbox.history,
        replaced_keys=tuple(key for key in recorded.replaced_keys if key.revision not in amended),
        retyped_columns=tuple(column for column in recorded.retyped_columns if column.revision not in amended),
    )
    # A lock file from before release 0.6 has no such entries, but it has the schema before its last revision.
    if before := earlier_schema(lock.earlier, lock):
        history = _extend(history, before, recorded_schema(lock), lock.head)
    if before := earlier_schema(revision.earlier, lock):
        history = _extend(history, before, inbox, revision.id)
    return replace(inbox, history=history)


def _extend(history: History, old: Inbox, new: Inbox, revision: str) -> History:
    if moved(old, new):
        return history  # Until this revision has run, there is no table to check.
    keys = list(history.replaced_keys)
    if old.dedup != new.dedup:
        keys.append(ReplacedKey(old.dedup.name, old.dedup.columns, revision))
    if (dropped := _previous_key(old)) and not _previous_key(new):
        keys.append(ReplacedKey(dropped.name, dropped.columns, revision))
    columns = list(history.retyped_columns)
    columns += [RetypedColumn(after.column, revision) for before, after in kept(old, new) if before.type != after.type]
    return replace(history, replaced_keys=tuple(dict.fromkeys(keys)), retyped_columns=tuple(dict.fromkeys(columns)))


def _previous_key(inbox: Inbox) -> DedupKey | None:
    """Return the key that remains until the contract migration, if any."""
    return inbox.leftover.key if inbox.leftover and inbox.leftover.held else None
