"""Creating and dropping the inbox's tables."""

from dataclasses import replace

from sqlalchemy.schema import CreateTable

from inboxgen.changes.checks import no_rows, overridable
from inboxgen.changes.conflicts import table_conflict
from inboxgen.changes.dead_letters import no_letters_before_table_drop
from inboxgen.changes.outbox import no_unsent_messages
from inboxgen.dialects import DATABASES
from inboxgen.dialects.alter import AltersInPlace
from inboxgen.dialects.database import Database
from inboxgen.dialects.steps import Check, Steps
from inboxgen.model import Dialect, Inbox
from inboxgen.schema import build_side_table, build_table, compile_ddl, create_statements


def create_inbox(inbox: Inbox, dialect: Dialect) -> Steps:
    """Return the steps that create the tables.

    Plain statements are used where they are rolled back together. They also fail for another inbox's marker table,
    which can have the same name and definition.
    """
    database = DATABASES[dialect]
    if not isinstance(database, AltersInPlace):  # A file with a lock note makes sqlite3 stop at the first error.
        return database.steps(create_statements(inbox, dialect), database.locks)
    if database.ddl_commits:
        return Steps(tuple(_create_missing(inbox, database)))
    return Steps(tuple(database.guarded(database.layout_checks(inbox), create_statements(inbox, dialect))))


def _create_missing(inbox: Inbox, database: AltersInPlace) -> list[str]:
    """Create what an interrupted run has not. Such a run leaves no markers, unlike another inbox that is in use."""
    dialect = database.dialect
    markers = build_table(inbox, dialect)
    side_tables = [build_side_table(inbox, table, dialect) for table in inbox.side_tables]
    conflicts = [table_conflict(inbox, table, database) for table in (markers, *side_tables)]
    message = (
        f"{markers.name} already exists and holds markers. If they are this inbox's, stamp this revision. "
        "Otherwise change table.name."
    )
    statements = database.create_once(inbox, markers.name, compile_ddl(CreateTable(markers), dialect))
    statements += database.guarded([no_rows(inbox, database, "markers", "", message)], [])
    for table in side_tables:
        statements += database.create_once(inbox, table.name, compile_ddl(CreateTable(table), dialect))
    for index in database.indexes(inbox):
        conflicts.append(database.index_conflict(inbox, index))
        statements += database.add_index(inbox, index)
    return database.unless_taken(conflicts, statements)


def drop_inbox(inbox: Inbox, dialect: Dialect) -> Steps:
    """Return the steps that drop the tables, unless markers, dead letters or unsent messages are still needed."""
    database = DATABASES[dialect]
    tables = [database.in_schema(inbox.table, table.name) for table in (inbox.table, *inbox.side_tables)]
    checks = [replace(_no_needed_markers(inbox, database), locks=tuple(tables))]
    if table := inbox.dead_letter_table:
        checks.append(no_letters_before_table_drop(inbox, table, database))
    if outbox := inbox.outbox_table:
        checks.append(no_unsent_messages(inbox, outbox, database))
    checks = [overridable(check, "drop_inbox", inbox) for check in checks]
    return database.steps(database.guarded(checks, database.drop_tables(tables)), database.locks)


def _no_needed_markers(inbox: Inbox, database: Database) -> Check:
    condition = ""
    markers = "markers"
    if inbox.retention:
        # Like `purge`, keep a marker while either of its timestamps is recent.
        received, processed = (database.quoted(name) for name in (inbox.table.received_at, inbox.table.processed_at))
        cutoff = database.ago(int(inbox.retention.window.total_seconds()))
        condition = f"{received} > {cutoff} OR {processed} > {cutoff}"
        markers = "markers within the retention period"
    message = f"{inbox.table.name} holds {markers}. Their messages could be processed twice."
    return no_rows(inbox, database, "needed_markers", condition, message, locks=True)
