"""Adopting an existing table: it keeps its rows, and gets the deduplication key if it passes the checks."""

from dataclasses import replace

from inboxgen.changes import order, rebuild
from inboxgen.changes.existing_table import (
    UNKNOWN_CONSUMERS,
    UNPROCESSED,
    column_problems,
    row_problems,
    table_problems,
    union,
)
from inboxgen.changes.migration import Migration
from inboxgen.dialects import DATABASES
from inboxgen.dialects.adoption import Problems
from inboxgen.dialects.alter import AltersInPlace
from inboxgen.dialects.fragments import fragment
from inboxgen.dialects.steps import Steps
from inboxgen.model import Dialect, Inbox


def adopt_table(inbox: Inbox) -> Migration:
    """Return the adoption migration. Its downgrade does nothing, because the key may have existed before."""
    up = {dialect: _steps(inbox, dialect) for dialect in inbox.dialects}
    return Migration("take_over_inbox", order.ADOPT, up, dict.fromkeys(inbox.dialects, Steps()))


def was_adopted(inbox: Inbox) -> bool:
    """Check whether the table was adopted rather than created by inboxgen."""
    return inbox.table.was == inbox.table.name


def with_recorded_table(recorded: Inbox, inbox: Inbox) -> Inbox:
    """Restore the table's recorded `was`, which the spec may omit."""
    declares_move = inbox.table.was and inbox.table.schema != recorded.table.schema
    if recorded.table.was and inbox.table.name == recorded.table.name and not declares_move:
        return replace(inbox, table=replace(inbox.table, was=recorded.table.was))
    return inbox


def _steps(inbox: Inbox, dialect: Dialect) -> Steps:
    database = DATABASES[dialect]
    prefix = f"{dialect}_" if len(inbox.dialects) > 1 else ""
    columns = fragment(f"{prefix.upper()}COLUMN_PROBLEMS", column_problems(inbox, database))
    table = fragment(f"{prefix.upper()}TABLE_PROBLEMS", table_problems(inbox, database))
    rows = fragment(f"{prefix.upper()}ROW_PROBLEMS", row_problems(inbox, database))
    problems = Problems(union((columns, table)), rows, (UNPROCESSED, UNKNOWN_CONSUMERS), f"check_{prefix}table")
    if isinstance(database, AltersInPlace):
        add_key = database.ensure_key(inbox, inbox.dedup)
    else:
        add_key = rebuild.ensure_key(database, inbox)
    return database.steps(database.checked_adoption(inbox, problems, add_key), database.locks)
