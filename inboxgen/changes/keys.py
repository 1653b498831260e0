"""Changes to the deduplication key: its kind, name or columns. The new key is created before the old one is dropped.

A key column has a default only while a unique key without that column is enforced. Otherwise a claim that uses the
default would not conflict with the marker that another instance wrote with a real value.
"""

from __future__ import annotations

from dataclasses import replace

from inboxgen.changes import order
from inboxgen.changes.alter import alter
from inboxgen.changes.columns import added, removed
from inboxgen.changes.dead_letters import no_letters_before_drop, no_letters_before_removal
from inboxgen.changes.kind import ChangeKind
from inboxgen.changes.migration import Migration
from inboxgen.changes.rejections import rejection
from inboxgen.diagnostics import Diagnostic
from inboxgen.dialects.alter import AltersInPlace
from inboxgen.dialects.database import Database
from inboxgen.dialects.literals import text
from inboxgen.dialects.steps import Check
from inboxgen.model import DedupKey, Inbox, KeyColumn, Leftover


def _is_swap(old: Inbox, new: Inbox) -> bool:
    same_table = (old.table.schema, old.table.name) == (new.table.schema, new.table.name)
    return same_table and old.dedup_columns == new.dedup_columns and old.dedup != new.dedup


def _swap(old: Inbox, new: Inbox) -> Migration:
    return Migration(
        f"{new.uniqueness}".replace("-", "_"),
        order.SWAP,
        alter(old, new, lambda database: database.replace_key(new, old.dedup, new.dedup)),
        alter(new, old, lambda database: database.replace_key(new, new.dedup, old.dedup)),
    )


def _swap_leftover(old: Inbox, new: Inbox) -> Leftover | None:
    return Leftover(old.dedup) if old.dedup.name != new.dedup.name else None


def _without_swap(old: Inbox, new: Inbox) -> Inbox:
    return replace(new, uniqueness=old.uniqueness, table=replace(new.table, dedup_key=old.table.dedup_key))


def _adds_columns(old: Inbox, new: Inbox) -> bool:
    return bool(added(old, new)) and not removed(old, new)


def _expand_added(old: Inbox, new: Inbox) -> Migration:
    expanded = _expanded(old, new)
    columns = added(old, new)
    return Migration(
        f"add_{'_'.join(column.field for column in columns)}",
        order.ADD_KEY_COLUMN,
        alter(
            old,
            expanded,
            lambda database: [
                *(sql for column in columns for sql in database.add_column(expanded, column)),
                *database.add_key(expanded, new.dedup),
            ],
            lambda database: _idempotency_keys_stored(old, database),
            locks=_column_locks,
        ),
        alter(
            expanded,
            old,
            lambda database: database.drop_columns(expanded, columns, new.dedup, old.dedup),
            locks=_column_locks,
        ),
    )


def _contract_added(old: Inbox, new: Inbox) -> Migration:
    expanded = _expanded(old, new)
    columns = added(old, new)
    return Migration(
        f"settle_{'_'.join(column.field for column in columns)}",
        order.SETTLE_KEY_COLUMN,
        alter(
            expanded,
            new,
            lambda database: [
                *(sql for column in columns for sql in database.drop_default(expanded, column)),
                *database.drop_key(expanded, old.dedup, new.dedup),
            ],
            lambda database: (_no_recent_markers(new, columns, database),),
        ),
        alter(
            new,
            expanded,
            lambda database: [
                *database.add_key(expanded, old.dedup),
                *(sql for column in columns for sql in database.set_default(expanded, column)),
            ],
            lambda database: (no_duplicates(new, old.dedup, database),),
        ),
    )


def _removes_columns(old: Inbox, new: Inbox) -> bool:
    return bool(removed(old, new)) and not added(old, new)


def _expand_removed(old: Inbox, new: Inbox) -> Migration:
    expanded = _expanded(old, new)
    columns = removed(old, new)
    return Migration(
        f"leave_out_{'_'.join(column.field for column in columns)}",
        order.REMOVE_KEY_COLUMN,
        alter(
            old,
            expanded,
            lambda database: [
                *database.add_key(expanded, new.dedup),
                *(sql for column in columns for sql in database.set_default(expanded, column)),
            ],
            lambda database: (
                no_duplicates(old, new.dedup, database),
                *_idempotency_keys_stored(old, database),
                *no_letters_before_removal(old, columns, database),
            ),
        ),
        alter(
            expanded,
            old,
            lambda database: [
                *(sql for column in columns for sql in database.drop_default(expanded, column)),
                *database.drop_key(expanded, new.dedup, old.dedup),
            ],
        ),
    )


def _contract_removed(old: Inbox, new: Inbox) -> Migration:
    expanded = _expanded(old, new)
    columns = removed(old, new)
    return Migration(
        f"drop_{'_'.join(column.field for column in columns)}",
        order.DROP_KEY_COLUMN,
        alter(
            expanded,
            new,
            lambda database: database.drop_columns(expanded, columns, old.dedup, new.dedup),
            lambda database: no_letters_before_drop(old, columns, database),
            locks=_column_locks,
        ),
        alter(
            new,
            expanded,
            lambda database: [
                *(sql for column in columns for sql in database.add_column(expanded, column)),
                *database.add_key(expanded, old.dedup),
            ],
            locks=_column_locks,
        ),
    )


def _column_locks(database: AltersInPlace) -> str:
    return database.column_locks


def _leftover(old: Inbox, new: Inbox) -> Leftover:
    return Leftover(old.dedup, held=True, defaults=added(old, new) + removed(old, new))


def _expanded(old: Inbox, new: Inbox) -> Inbox:
    return replace(new, leftover=_leftover(old, new))


def _rejections(old: Inbox, new: Inbox) -> tuple[Diagnostic, ...]:
    errors = [rejection("R606", new, column.field) for column in added(old, new) if not column.backfill]
    if old.dedup.name == new.dedup.name:
        errors.append(rejection("R607", new, new.dedup.name))
    return tuple(errors)


def no_duplicates(inbox: Inbox, key: DedupKey, database: Database) -> Check:
    """Return the check that the markers are unique under `key`."""
    columns = database.columns(key.columns)
    query = f"SELECT {columns}, COUNT(*)\nFROM {database.table_name(inbox)}\nGROUP BY {columns}\nHAVING COUNT(*) > 1"
    names = ", ".join(key.columns)
    return Check(
        query,
        f"{inbox.table.name} has more than one marker with the same {names}. Review each group: if it represents a "
        "single message, delete all but the oldest marker",
        heading="Keys and row counts",
        table=database.table_name(inbox),
    )


def _idempotency_keys_stored(inbox: Inbox, database: Database) -> tuple[Check, ...]:
    """Return the check for open claims whose idempotency key would be computed from the changed columns."""
    if not inbox.claim_columns:
        return ()
    columns = {column.field: database.quoted(column.column) for column in inbox.optional_columns}
    consumer = database.quoted(inbox.table.consumer)
    query = (
        f"SELECT {consumer}, COUNT(*)\nFROM {database.table_name(inbox)}\n"
        f"WHERE {columns['state']} <> {text('done')} AND {columns['claim_idempotency_key']} IS NULL\n"
        f"GROUP BY {consumer}"
    )
    advice = (
        f"{inbox.table.name} has open claims without a stored idempotency key. Run sweep with the code from before "
        "this key change, or their external effects could happen twice"
    )
    return (Check(query, advice, heading="Consumers and row counts", table=database.table_name(inbox)),)


def _no_recent_markers(inbox: Inbox, columns: tuple[KeyColumn, ...], database: Database) -> Check:
    """Return the check for unexpired backfilled markers, which the new key alone would not match on redelivery."""
    received, processed = (database.quoted(name) for name in (inbox.table.received_at, inbox.table.processed_at))
    timestamp = f"COALESCE({processed}, {received})"
    backfilled = [
        f"{database.quoted(column.column)} = {database.literal(column.type, column.backfill)}" for column in columns
    ]
    seconds = int(inbox.retention.window.total_seconds()) if inbox.retention else 0
    expires_at = database.add_seconds(f"MAX({timestamp})", seconds)
    unexpired = [f"{timestamp} > {database.ago(seconds)}"] if inbox.retention else []
    expiry = f", {expires_at} AS expiry" if seconds else ""
    # SQLite before 3.39 rejects HAVING without GROUP BY.
    query = (
        "SELECT * FROM (\n"
        f"SELECT COUNT(*) AS total, MAX({timestamp}) AS newest{expiry}\nFROM {database.table_name(inbox)}\n"
        f"WHERE {' AND '.join(backfilled + unexpired)}\n) AS counted WHERE total > 0"
    )
    names = " and ".join(column.column for column in columns)
    reason = (
        f"{inbox.table.name} has markers with the backfilled {names}. Without the old key, their messages "
        "would be processed twice if redelivered. "
    )
    if inbox.retention:
        reason += "Wait until they expire"
        heading = "Count, newest timestamp and expiry time"
    else:
        reason += "Set `broker:` or `retention:` in the spec to define when they expire"
        heading = "Count and newest timestamp"
    return Check(query, reason, heading, unless="settle_inbox", table=database.table_name(inbox))


KINDS = (
    ChangeKind(
        "changing the kind or name of the unique key", _is_swap, _swap, leftover=_swap_leftover, without=_without_swap
    ),
    ChangeKind("adding a key column", _adds_columns, _expand_added, _contract_added, _leftover, _rejections),
    ChangeKind("removing a key column", _removes_columns, _expand_removed, _contract_removed, _leftover, _rejections),
)
