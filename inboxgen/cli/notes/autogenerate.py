"""The warning for an inbox without revisions in a project that uses Alembic."""

from __future__ import annotations

from inboxgen.model import Inbox
from inboxgen.model.partitions import table_prefix
from inboxgen.repository.plan.planner import Plan
from inboxgen.repository.revisions.discovery import environment_folders
from inboxgen.spec.paths import absolute


def autogenerate_warning(inbox: Inbox, plan: Plan) -> str:
    """Say how to hide the tables from autogenerate, whenever there is a new one to hide."""
    if inbox.migrations.enabled:
        return ""
    previous = plan.previous
    # A database keeps the previous tables until it is migrated.
    condition = _is_other_table([previous, inbox] if previous else [inbox])
    was_printed = previous and not previous.migrations.enabled and condition == _is_other_table([previous])
    if was_printed or not environment_folders(absolute(plan.repository.root)):
        return ""
    return (
        "warning: with `migrations: none`, Alembic's autogenerate drops the inbox if it manages the same database\n"
        "  fix: in env.py, remove any import of this package's `with_inbox` and its calls, and pass this to "
        "`context.configure`, or add its condition to your own `include_object`: "
        f"`include_object=lambda item, name, kind, *_: kind != 'table' or {condition}`\n"
    )


def _is_other_table(inboxes: list[Inbox]) -> str:
    """Return a Python expression that is true unless `name` is a table of these inboxes."""
    tables = dict.fromkeys(table.name for inbox in inboxes for table in (inbox.table, *inbox.side_tables))
    condition = f"name not in {list(tables)}"
    # Autogenerate sees each partition as a table.
    if prefix := next((table_prefix(inbox) for inbox in inboxes if inbox.table.partitioning), None):
        return f"({condition} and not name.startswith({prefix!r}))"
    return condition
