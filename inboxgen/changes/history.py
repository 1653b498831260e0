"""Keeps track of what each spec change leaves in the database."""

from inboxgen.changes.columns import added, kept
from inboxgen.model import Inbox
from inboxgen.model.history import History, VersionSource


def extend_history(history: History, old: Inbox, new: Inbox) -> History:
    """Add the change from `old` to `new` to `history`."""
    consumers = {*history.consumers, *(consumer.stored_name for consumer in old.consumers)}
    consumers -= {consumer.stored_name for consumer in new.consumers}
    epochs = {*history.epochs, *epochs_of(old)} - epochs_of(new)
    versions = {*history.versions, *version_sources(old)} - version_sources(new)
    return History(
        consumers=tuple(sorted(consumers)),
        renames=tuple(sorted(_renames(history, old, new).items())),
        backfills=_in_order_of_addition(_backfills(history, old, new), history, old, new),
        epochs=tuple(sorted(epochs)),
        versions=tuple(sorted(versions)) if old.version_table else (),
    )


def version_sources(inbox: Inbox) -> set[VersionSource]:
    """Return the source of the entity versions for each consumer with `ignore_older`."""
    return {
        VersionSource(consumer.stored_name, older.generation, older.entities, older.version, consumer.orders_by_time)
        for consumer in inbox.consumers
        if (older := consumer.ignore_older)
    }


def epochs_of(inbox: Inbox) -> set[str]:
    """Return the epoch in the inbox's keys, if they have one."""
    if inbox.fallback:
        return {inbox.fallback.epoch}
    return {column.default for column in inbox.key if column.default}


def _renames(history: History, old: Inbox, new: Inbox) -> dict[str, str]:
    # `was` also records renames from before the lock file had a history.
    declared = {column.was: column.field for column in (*new.key, *old.key) if column.was}
    detected = {before.field: after.field for before, after in kept(old, new) if before.field != after.field}
    return declared | dict(history.renames) | detected


def _backfills(history: History, old: Inbox, new: Inbox) -> dict[str, str]:
    """Return the values that existing markers received. Editing `backfill` later does not change those markers."""
    backfills = dict(history.backfills)
    for before, after in kept(old, new):
        if value := backfills.get(before.field) or before.backfill or after.backfill:
            backfills[after.field] = value
    return backfills | {column.field: column.backfill for column in added(old, new) if column.backfill}


def _in_order_of_addition(
    backfills: dict[str, str], history: History, old: Inbox, new: Inbox
) -> tuple[tuple[str, str], ...]:
    """Sort backfills by when their columns were added. Those that predate the history come first, in key order."""
    positions = {field: position for position, (field, _) in enumerate(history.backfills)}
    positions |= {after.field: positions.get(before.field, -1) for before, after in kept(old, new)}
    positions |= {column.field: len(history.backfills) for column in added(old, new)}
    return tuple((field, backfills[field]) for field in sorted(backfills, key=lambda field: positions[field]))
