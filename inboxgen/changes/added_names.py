"""Keeps the names of the columns and indexes from schema upgrades the same while the spec changes."""

from dataclasses import replace

from inboxgen.model import Inbox
from inboxgen.model.indexes import added_indexes


def avoiding_names_of(other: Inbox, inbox: Inbox) -> Inbox:
    """Return `inbox` with its added columns and indexes also avoiding the names that those of `other` avoid."""
    inbox = _avoiding(inbox, other.table.avoided_names)
    while taken := taken_names(inbox, other):
        inbox = _avoiding(inbox, taken)
    return inbox


def taken_names(inbox: Inbox, other: Inbox) -> tuple[str, ...]:
    """Return the names of the added columns and indexes of `inbox` that the spec of `other` uses."""
    columns = {name.casefold() for name in other.spec_columns}
    objects = {name.casefold() for name in other.spec_objects}
    return (
        *(added.column for added in inbox.added_columns(inbox.table) if added.column.casefold() in columns),
        *(index.name for index in added_indexes(inbox) if index.name.casefold() in objects),
    )


def _avoiding(inbox: Inbox, names: tuple[str, ...]) -> Inbox:
    avoided = tuple(sorted({*inbox.table.avoided_names, *names}))
    return replace(inbox, table=replace(inbox.table, avoided_names=avoided))
