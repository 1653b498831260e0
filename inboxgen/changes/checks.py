"""The check that a table has no rows of some kind, which most changes need."""

import shlex
from dataclasses import replace

from inboxgen.dialects.database import Database
from inboxgen.dialects.steps import Check
from inboxgen.model import Inbox


def no_rows(
    inbox: Inbox, database: Database, name: str, condition: str, message: str, *, table: str = "", locks: bool = False
) -> Check:
    """Return the check that no row of `table`, by default the marker table, satisfies `condition`.

    Pass `locks` if the step would lose a row that a writer commits after the check.
    """
    markers = database.table_name(inbox)
    source = database.in_schema(inbox.table, table) if table else markers
    query = f"SELECT 1 FROM {source}{database.table_lock_hint if locks else ''}"
    if condition:
        query += f" WHERE {condition}"
    # Consumers lock the marker table first. The same order avoids deadlocks.
    return Check(name, query, message, source, locks=(markers, source) if locks else ())


def overridable(check: Check, override: str, inbox: Inbox) -> Check:
    """Return the check with an override, and with a message that says how to use it."""
    message = f"{check.message} To skip this check, {how_to_override(override, inbox)}."
    return replace(check, override=override, message=message)


def how_to_override(override: str, inbox: Inbox) -> str:
    """Return the instruction that sets an override."""
    if inbox.migrations.enabled:
        # This text is committed, so it must not depend on the system.
        return f"pass -x {override}={shlex.quote(inbox.table.name)} to Alembic"
    return f"set {override} to TRUE in this script"
