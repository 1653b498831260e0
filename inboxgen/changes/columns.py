"""Matching of old columns to new ones, by column name, field name or `was`."""

from dataclasses import replace

from inboxgen.dialects.literals import empty
from inboxgen.model import Inbox, KeyColumn, OptionalColumn
from inboxgen.spec import options

_STANDARD_FIELDS = ("id", "consumer", "received_at", "processed_at")


def kept(old: Inbox, new: Inbox) -> list[tuple[KeyColumn, KeyColumn]]:
    """Return (old, new) pairs of the key columns that both specs have, in the new order."""
    unmatched = {column.column: column for column in old.key}
    matched = {column.column: unmatched.pop(column.column) for column in new.key if column.column in unmatched}
    for column in new.key:
        if column.column not in matched:
            field = column.was or column.field
            before = next((old_column for old_column in unmatched.values() if old_column.field == field), None)
            if before:
                matched[column.column] = unmatched.pop(before.column)
    return [(matched[column.column], column) for column in new.key if column.column in matched]


def with_recorded_columns(recorded: Inbox, inbox: Inbox) -> Inbox:
    """Restore the recorded `was` and `backfill`, which the spec may omit while a change is unsettled."""
    known = {column.column: column for column in recorded.key}
    pairs = ((column, known.get(column.column, column)) for column in inbox.key)
    return replace(
        inbox, key=tuple(replace(column, was=previous.was, backfill=previous.backfill) for column, previous in pairs)
    )


def downgrade_target(old: Inbox, new: Inbox) -> Inbox:
    """Return the old inbox as a downgrade target, with each column's `was` set to its new field name."""
    present = {before.column: after.field for before, after in kept(old, new)}
    return replace(old, key=tuple(replace(column, was=present.get(column.column, "")) for column in old.key))


def added(old: Inbox, new: Inbox) -> tuple[KeyColumn, ...]:
    """Return the key columns that only the new inbox has."""
    known = [column for _, column in kept(old, new)]
    return tuple(column for column in new.key if column not in known)


def removed(old: Inbox, new: Inbox) -> tuple[KeyColumn, ...]:
    """Return the key columns that only the old inbox has, each with a default for the new code's inserts."""
    known = [column for column, _ in kept(old, new)]
    return tuple(replace(column, backfill=empty(column.type)) for column in old.key if column not in known)


def extra(inbox: Inbox) -> tuple[OptionalColumn, ...]:
    """Return the extra columns, including those that remain until the contract migration."""
    leftover = inbox.leftover.optional if inbox.leftover else ()
    return (*inbox.table.extra, *(column for column in leftover if column.field not in options.COLUMNS))


def kept_extra(old: Inbox, new: Inbox) -> list[tuple[OptionalColumn, OptionalColumn]]:
    """Return (old, new) pairs of the extra columns that keep their column name, or else their field name."""
    old_names = {column.column for column in extra(old)}
    by_name = {column.column: column for column in extra(new)}
    by_field = {column.field: column for column in extra(new) if column.column not in old_names}
    pairs = ((column, by_name.get(column.column) or by_field.get(column.field)) for column in extra(old))
    return [(before, after) for before, after in pairs if after]


def kept_optional(old: Inbox, new: Inbox) -> list[tuple[OptionalColumn, OptionalColumn]]:
    """Return (old, new) pairs of the optional columns that both specs have, in the old order."""
    by_field = {column.field: column for column in new.optional_columns if column not in extra(new)}
    matched = {column: by_field.get(column.field) for column in old.optional_columns if column not in extra(old)}
    matched |= dict(kept_extra(old, new))
    return [(column, after) for column in old.optional_columns if (after := matched.get(column))]


def fields_by_name(inbox: Inbox) -> dict[str, str]:
    """Return the field of each marker column that the spec can name, by column name."""
    table = inbox.table
    standard = {getattr(table, field): field for field in _STANDARD_FIELDS}
    optional = {column.column: column.field for column in (*table.optional, *table.extra)}
    return standard | {column.column: column.field for column in inbox.key} | optional


def names(old: Inbox, new: Inbox) -> list[tuple[str, str]]:
    """Return (old, new) names of every column that both tables have, in the order of the new table."""
    standard = {name: (getattr(old.table, name), getattr(new.table, name)) for name in _STANDARD_FIELDS}
    key = [(before.column, after.column) for before, after in kept(old, new)]
    optional = [(before.column, after.column) for before, after in kept_optional(old, new)]
    return [standard["id"], *key, standard["consumer"], standard["received_at"], standard["processed_at"], *optional]


def renamed(old: Inbox, new: Inbox) -> list[tuple[str, str]]:
    """Return (old, new) names of the renamed columns."""
    return [(before, after) for before, after in names(old, new) if before != after]
