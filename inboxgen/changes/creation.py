"""Creating and dropping the inbox's tables, with the checks that come first."""

from __future__ import annotations

from inboxgen.changes.dead_letters import no_letters_before_table_drop
from inboxgen.dialects import DATABASES
from inboxgen.dialects.database import Database
from inboxgen.dialects.steps import Check, Steps
from inboxgen.model import Dialect, Inbox
from inboxgen.schema import create_statements, drop_statements


def create_inbox(inbox: Inbox, dialect: Dialect) -> Steps:
    """Return the steps that create the tables."""
    database = DATABASES[dialect]
    return Steps(
        create_statements(inbox, dialect), (*schema_exists_checks(inbox, database), *database.layout_checks(inbox))
    )


def schema_exists_checks(inbox: Inbox, database: Database) -> tuple[Check, ...]:
    """Return the check that the table's schema exists, if the spec names one."""
    schema = inbox.table.schema
    query = database.queries.no_schema
    if not schema or not query:
        return ()
    advice = f"The schema does not exist. Run CREATE SCHEMA {database.quoted(schema)} first"
    return (Check(database.format_query(query, inbox), advice, heading="Missing schema"),)


def drop_inbox(inbox: Inbox, dialect: Dialect) -> Steps:
    """Return the steps that drop the tables, unless markers or dead letters are still needed."""
    database = DATABASES[dialect]
    statements = (*drop_statements(inbox, dialect), database.unlock)
    checks = [_no_needed_markers(inbox, database)]
    if table := inbox.dead_letter_table:
        checks.append(no_letters_before_table_drop(inbox, table, database, unless="drop_inbox"))
    return Steps(tuple(filter(None, statements)), tuple(checks), exclusive_lock=database.exclusive_lock(inbox))


def needed_markers(inbox: Inbox) -> str:
    """Describe the markers that prevent dropping the table."""
    if inbox.retention is None:
        return "a marker"
    window = inbox.retention.window
    if window.seconds or not window.days:
        return f"a marker younger than {int(window.total_seconds())} seconds"
    return f"a marker younger than {window.days} day{'s' if window.days != 1 else ''}"


def _no_needed_markers(inbox: Inbox, database: Database) -> Check:
    received, processed = (database.quoted(name) for name in (inbox.table.received_at, inbox.table.processed_at))
    query = f"SELECT COUNT(*) AS total\nFROM {database.table_name(inbox)}{database.table_lock_hint}\n"
    if inbox.retention:
        cutoff = database.ago(int(inbox.retention.window.total_seconds()))
        query += f"WHERE {received} > {cutoff} OR {processed} > {cutoff}\n"
    advice = (
        f"{inbox.table.name} holds {needed_markers(inbox)}. If the table is dropped, redelivered messages are "
        "processed twice"
    )
    # SQLite before 3.39 rejects HAVING without GROUP BY.
    return Check(
        f"SELECT total FROM (\n{query}) AS counted WHERE total > 0",
        advice,
        heading="Marker count",
        unless="drop_inbox",
        table=database.table_name(inbox),
    )
