"""Changes to the deduplication key: its kind, name or columns. The new key is created before the old one is dropped.

A key column has a default only while a unique key without that column is enforced. Otherwise a claim that uses the
default would not conflict with the marker that another instance wrote with a real value.
"""

from dataclasses import replace

from inboxgen.changes import order
from inboxgen.changes.alter import alter
from inboxgen.changes.checks import no_rows, overridable
from inboxgen.changes.columns import added, removed
from inboxgen.changes.conflicts import key_column_conflicts
from inboxgen.changes.dead_letters import no_letters_before_drop, no_letters_before_removal
from inboxgen.changes.kind import ChangeKind
from inboxgen.changes.migration import Migration
from inboxgen.changes.rejections import rejection
from inboxgen.diagnostics import Diagnostic
from inboxgen.dialects.alter import AltersInPlace
from inboxgen.dialects.database import Database
from inboxgen.dialects.fragments import fragment
from inboxgen.dialects.layout import indented
from inboxgen.dialects.literals import text
from inboxgen.dialects.steps import Check
from inboxgen.model import DedupKey, Inbox, KeyColumn, Leftover

SKIP_BACKFILL_CHECK = "settle_inbox"
_MARKERS_READ_AGAIN = 10_000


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
            conflicts=lambda database: _longer_key_conflicts(expanded, columns, new.dedup, database),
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
            lambda database: database.retire_key(expanded, old.dedup, new.dedup, columns),
            lambda database: _no_recent_markers(new, columns, database),
        ),
        alter(
            new,
            expanded,
            lambda database: [
                *database.add_key(expanded, old.dedup),
                *(sql for column in columns for sql in database.set_default(expanded, column)),
            ],
            lambda database: (_no_duplicates(new, old.dedup, database),),
            conflicts=lambda database: _shorter_key_conflicts(expanded, columns, old.dedup, database),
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
                _no_duplicates(old, new.dedup, database),
                *_idempotency_keys_stored(old, database),
                *no_letters_before_removal(old, columns, database),
            ),
            conflicts=lambda database: _shorter_key_conflicts(expanded, columns, new.dedup, database),
        ),
        alter(
            expanded,
            old,
            lambda database: database.retire_key(expanded, new.dedup, old.dedup, columns),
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
            conflicts=lambda database: _longer_key_conflicts(expanded, columns, old.dedup, database),
        ),
    )


def _longer_key_conflicts(
    inbox: Inbox, columns: tuple[KeyColumn, ...], key: DedupKey, database: AltersInPlace
) -> list[str]:
    """Return the conflict queries for adding `columns`, and a key that has them."""
    conflicts = [*key_column_conflicts(inbox, column, database) for column in columns]
    return [*conflicts, *database.key_conflicts(inbox, key)]


def _shorter_key_conflicts(
    inbox: Inbox, columns: tuple[KeyColumn, ...], key: DedupKey, database: AltersInPlace
) -> list[str]:
    """Return the conflict queries for adding a key without `columns`, and their defaults."""
    conflicts = [*database.default_conflicts(inbox, column) for column in columns]
    return [*conflicts, *database.key_conflicts(inbox, key)]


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


def _no_duplicates(inbox: Inbox, key: DedupKey, database: Database) -> Check:
    """Return the check that the markers are unique under `key`."""
    columns = database.columns(key.columns)
    table = database.table_name(inbox)
    return Check(
        "duplicates",
        f"SELECT 1 FROM {table} GROUP BY {columns} HAVING COUNT(*) > 1",
        f"{inbox.table.name} has several markers with the same {', '.join(key.columns)}. Where they stand for one "
        "message, delete all but the oldest. Otherwise keep the longer key.",
        table,
        proved_by_key=True,
    )


def _idempotency_keys_stored(inbox: Inbox, database: Database) -> tuple[Check, ...]:
    """Return the check for open claims whose idempotency key would be computed from the changed columns."""
    if not inbox.claim_columns:
        return ()
    columns = {column.field: database.quoted(column.column) for column in inbox.optional_columns}
    condition = f"{columns['state']} <> {text('done')} AND {columns['claim_idempotency_key']} IS NULL"
    message = (
        f"{inbox.table.name} has open claims without a stored idempotency key, whose effects could happen twice. "
        "Run sweep with the code from before this key change."
    )
    return (no_rows(inbox, database, "open_claims", condition, message),)


def _no_recent_markers(inbox: Inbox, columns: tuple[KeyColumn, ...], database: Database) -> tuple[Check, ...]:
    """Return the checks for unexpired backfilled markers, which the new key alone would not match on redelivery.

    The scan of the whole table can be long, so only the newest markers are read again under the lock. That can
    miss a concurrent insert if ids are not in time order, as on Citus, so the previous release must have stopped.
    """
    conditions = [
        f"{database.quoted(column.column)} = {database.literal(column.type, column.backfill)}" for column in columns
    ]
    fix = "Set retention in the spec, so that they expire."
    if inbox.retention:
        timestamps = database.columns((inbox.table.processed_at, inbox.table.received_at))
        conditions.append(f"COALESCE({timestamps}) > {database.ago(int(inbox.retention.window.total_seconds()))}")
        fix = "Wait until they expire, unless the backfill is right."
    is_needed = fragment("IS_BACKFILLED", "\nAND ".join(conditions))
    message = f"Found backfilled markers that need the old key. {fix}"
    scan = no_rows(inbox, database, "backfilled_markers", is_needed, message)
    scan = overridable(scan, SKIP_BACKFILL_CHECK, inbox)
    if not isinstance(database, AltersInPlace):  # Writers are locked out during the scan.
        return (scan,)
    newest = database.newest_markers(inbox, _MARKERS_READ_AGAIN)
    recheck = Check(
        "new_backfilled_markers",
        f"SELECT 1 FROM (\n{indented(newest)}\n) AS newest WHERE {is_needed}",
        "The previous release is still running. Stop it.",
        locks=(database.table_name(inbox),),
        override=scan.override,
    )
    return scan, recheck


SWAP = ChangeKind(
    "changing the kind or name of the unique key", _is_swap, _swap, leftover=_swap_leftover, without=_without_swap
)

KINDS = (
    SWAP,
    ChangeKind("adding a key column", _adds_columns, _expand_added, _contract_added, _leftover, _rejections),
    ChangeKind("removing a key column", _removes_columns, _expand_removed, _contract_removed, _leftover, _rejections),
)
