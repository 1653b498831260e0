"""The temporary table name that a column rename uses between its two releases.

Old and new code need different column names, so they cannot share one table name. The table gets a temporary name, and
a view under its original name provides the old column names.
"""

from dataclasses import replace

from inboxgen.changes.columns import renamed
from inboxgen.dialects import databases_of
from inboxgen.dialects.alter import AltersInPlace
from inboxgen.model import Inbox
from inboxgen.names import shorten


def moved(old: Inbox, new: Inbox) -> bool:
    """Check whether the table's name or schema changes."""
    before = old.table
    after = new.table
    return (before.schema, before.per_tenant, before.name) != (after.schema, after.per_tenant, after.name)


def may_be_one_table(old: Inbox, new: Inbox) -> bool:
    """Check whether some database could take the new name for the old one, which leaves no name for an alias."""
    databases = (database for database in databases_of(new.dialects) if isinstance(database, AltersInPlace))
    return any(database.may_be_one_table(old, new) for database in databases)


def stage(old: Inbox, new: Inbox) -> Inbox:
    """Return the next state on the way to `new`. It has a temporary table name if a view needs the old one."""
    table = new.table
    keeps_name = not moved(old, new) or (table.was == old.table.name and may_be_one_table(old, new))
    if old.table.own_name == table.name:
        was = old.table.was
    elif renamed(old, new) and keeps_name:
        was = old.table.name
    else:
        return new
    return replace(new, table=replace(table, name=shorten(f"{table.name}_next"), own_name=table.name, was=was))


def returned(staged: Inbox) -> Inbox:
    """Return the inbox with its table's original name restored."""
    table = staged.table
    return replace(staged, table=replace(table, name=table.own_name, was=table.name, own_name=""))
