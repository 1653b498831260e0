"""Changes that are always rejected, because stored markers or generated files depend on the old value."""

from dataclasses import replace

from inboxgen.changes.added_names import taken_names
from inboxgen.changes.columns import added, kept, names, removed, renamed
from inboxgen.changes.kind import ChangeKind
from inboxgen.changes.rejections import SEVERAL_COLUMNS, rejection
from inboxgen.changes.staging import moved
from inboxgen.diagnostics import Diagnostic
from inboxgen.model import Inbox


def _renamed_inbox(old: Inbox, new: Inbox) -> bool:
    return old.name != new.name


def _switched_naming(old: Inbox, new: Inbox) -> bool:
    # `names` cannot keep the names of a side table.
    return old.naming is not new.naming and bool(added(old, new) or renamed(old, new) or old.side_tables)


def _replaced_columns(old: Inbox, new: Inbox) -> bool:
    return bool(added(old, new) and removed(old, new)) and not _switched_naming(old, new)


def _reject_replacement(old: Inbox, new: Inbox) -> tuple[Diagnostic, ...]:
    removed_fields = ", ".join(column.field for column in removed(old, new))
    added_fields = ", ".join(column.field for column in added(old, new))
    found = rejection("R610", new, added_fields, removed_fields)
    one_for_one = len(removed(old, new)) == len(added(old, new)) == 1
    return (found if one_for_one else replace(found, fix=SEVERAL_COLUMNS.format(other=removed_fields)),)


def _reordered(old: Inbox, new: Inbox) -> bool:
    before = [column for column, _ in kept(old, new)]
    return before != [column for column in old.key if column in before]


def _renamed_primary_key(old: Inbox, new: Inbox) -> bool:
    return not (moved(old, new) or _switched_naming(old, new)) and old.table.primary_key != new.table.primary_key


def _reused_names(old: Inbox, new: Inbox) -> list[str]:
    """Describe each column or field name that previously belonged to a different column."""
    columns = {before for before, _ in names(old, new)}
    fields = {column.field for column in old.key}
    found = [f"{before} to {after}" for before, after in renamed(old, new) if after in columns]
    found += [f"{name}, which the inbox already uses" for name in taken_names(old, new)]
    return found + [
        f"{after.field} to {after.column}"
        for before, after in kept(old, new)
        if after.field != before.field and after.field in fields
    ]


KINDS = (
    ChangeKind(
        "renaming the inbox",
        _renamed_inbox,
        find_rejections=lambda old, new: (rejection("R612", new, new.name, old.name),),
    ),
    ChangeKind(
        "changing the naming convention",
        _switched_naming,
        find_rejections=lambda old, new: (rejection("R611", new, str(new.naming), str(old.naming)),),
    ),
    ChangeKind(
        "reusing a column name",
        lambda old, new: bool(_reused_names(old, new)),
        find_rejections=lambda old, new: (rejection("R618", new, "; ".join(_reused_names(old, new))),),
    ),
    ChangeKind("replacing a key column", _replaced_columns, find_rejections=_reject_replacement),
    ChangeKind(
        "reordering the key",
        _reordered,
        find_rejections=lambda old, new: (rejection("R609", new, ", ".join(column.field for column in new.key)),),
    ),
    ChangeKind(
        "renaming the primary key",
        _renamed_primary_key,
        find_rejections=lambda old, new: (
            rejection("R614", new, f"{old.table.primary_key} to {new.table.primary_key}"),
        ),
    ),
)
