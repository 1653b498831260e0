"""Moving between an ordinary, a partitioned and a distributed table, and the changes that those layouts rule out."""

from dataclasses import replace

from inboxgen.changes import order
from inboxgen.changes.columns import kept, removed, renamed
from inboxgen.changes.kind import ChangeKind, Position
from inboxgen.changes.migration import Migration
from inboxgen.changes.rejections import rejection
from inboxgen.changes.staging import moved
from inboxgen.diagnostics import Diagnostic
from inboxgen.dialects import DATABASES
from inboxgen.dialects.database import Database
from inboxgen.dialects.steps import Steps
from inboxgen.model import Dialect, Inbox


def _databases(old: Inbox, new: Inbox) -> list[Database]:
    """Return the databases of both specs that can partition or distribute the table."""
    shared = (DATABASES[dialect] for dialect in new.dialects if dialect in old.dialects)
    return [database for database in shared if database.has_layouts]


def _changes_layout(old: Inbox, new: Inbox) -> bool:
    if not _databases(old, new):
        return False
    before = old.table.partitioning or old.table.distribution
    after = new.table.partitioning or new.table.distribution
    if before:
        before = replace(before, column=dict(renamed(old, new)).get(before.column, before.column))
    return before != after


def _change_layout(old: Inbox, new: Inbox) -> Migration:
    if new.table.distribution:
        return Migration("distribute_inbox", order.DISTRIBUTE, _steps(old, new), _steps(new, old))
    slug = "partition_inbox" if new.table.partitioning else "merge_inbox"
    return Migration(slug, order.PARTITION, _steps(old, new), _steps(new, old))


def _steps(old: Inbox, new: Inbox) -> dict[Dialect, Steps]:
    return {dialect: DATABASES[dialect].change_layout(old, new) for dialect in new.dialects}


def _without_layout_change(old: Inbox, new: Inbox) -> Inbox | None:
    if new.table.distribution:
        return None
    table = replace(new.table, partitioning=old.table.partitioning, distribution=old.table.distribution)
    return replace(new, table=table)


def _layout_position(old: Inbox, new: Inbox) -> Position:
    """Leave a layout early and enter one last, because a layout rules out some changes to its column."""
    loses_column = any(column.column == old.table.hash_column for column in removed(old, new))
    return Position.EARLY if loses_column or not new.table.hash_column else Position.LAST


def _unsupported(old: Inbox, new: Inbox) -> tuple[Diagnostic, ...]:
    if not (old.table.hash_column and new.table.hash_column):
        return ()
    if old.table.distribution and moved(old, new):
        return (rejection("R632", new),)
    option = "partition" if old.table.partitioning else "distribute"
    changes = []
    for before, after in kept(old, new):
        is_retyped = any(
            database.column_type(before.type) != database.column_type(after.type) for database in _databases(old, new)
        )
        if is_retyped and before.column == old.table.hash_column:
            changes.append(f"changing the type of {before.field}")
    return tuple(rejection("R631", new, change, option) for change in changes)


KINDS = (
    ChangeKind(
        "a change that the table's layout rules out",
        lambda old, new: bool(_unsupported(old, new)),
        find_rejections=_unsupported,
    ),
    ChangeKind(
        "changing `partition` or `distribute`",
        _changes_layout,
        _change_layout,
        without=_without_layout_change,
        position=_layout_position,
    ),
)
