"""Build the checks that the generated `probe` command runs against a database."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from inboxgen.dialects.catalog import Probe
from inboxgen.dialects.database import Database
from inboxgen.dialects.probe_tables import RepeatedProbe, format_probe
from inboxgen.model import LETTER_TYPES, REQUIRED_IN_OUTBOX, Inbox
from inboxgen.runtime.commands.probe.texts import TENANT

# How long an expired lease may remain before it is reported.
_SWEEP_GRACE_SECONDS = 3600


def probes_of(inbox: Inbox, database: Database) -> Iterator[Probe]:
    """Yield the checks for `inbox` on `database`."""
    if inbox.table.per_tenant:
        inbox = replace(inbox, table=replace(inbox.table, schema=TENANT))
    # These come first, because on a standby the privilege checks must be skipped.
    yield from database.server_probes
    grants = "; ".join(database.consumer_grants(inbox)) or "Make the database file and its directory writable"
    for statement in _privilege_checks(inbox, database):
        yield Probe("rights", statement, grants)
    # After a key change, the previous unique key is expected to exist until the contract migration.
    has_previous_key = inbox.leftover and inbox.leftover.key
    for probe in database.probes:
        is_other_marker_key = probe.name == "other-key" and not isinstance(probe, RepeatedProbe)
        if not (is_other_marker_key and has_previous_key):
            yield from format_probe(probe, inbox, database)
    yield from _sweep_probes(inbox, database)


def _sweep_probes(inbox: Inbox, database: Database) -> Iterator[Probe]:
    """Yield the check that detects a missing `sweep` job."""
    program = f"python -m {inbox.module}"
    from_markers = f"FROM {database.table_name(inbox)}{database.skip_locked_hint}"
    claim = {column.field: database.quoted(column.column) for column in inbox.claim_columns}
    if claim:
        name = database.quoted(inbox.table.consumer)
        cutoff = database.ago(_SWEEP_GRACE_SECONDS)
        is_expired = f"{claim['state']} = 'in progress' AND {claim['leased_until']} <= {cutoff}"
        query = f"SELECT {name}, COUNT(*) {from_markers}\nWHERE {is_expired}\nGROUP BY {name} ORDER BY 1"
        command = "sweep" if any(consumer.is_external for consumer in inbox.consumers) else "stats"
        yield Probe("unfinished", query, f"{program} {command}")


def _privilege_checks(inbox: Inbox, database: Database) -> Iterator[str]:
    """Yield statements that affect no rows, but require the same privileges as the consumers' statements."""
    columns = (*inbox.dedup_columns, inbox.table.received_at)
    yield from _empty_writes(database, database.table_name(inbox), columns, update=database.updates(inbox))
    if versions := inbox.version_table:
        table = database.in_schema(inbox.table, versions.name)
        columns = (versions.consumer, versions.entity, versions.version, versions.applied_at)
        yield from _empty_writes(database, table, columns, update=True)
    if dead_letters := inbox.dead_letter_table:
        table = database.in_schema(inbox.table, dead_letters.name)
        required = tuple(getattr(dead_letters, field) for field in LETTER_TYPES if field != "id")
        yield from _empty_writes(database, table, required, update=True)
        yield f"DELETE FROM {table} WHERE 1 = 0"
    if inbox.outbox:
        # The consumers may not read this table.
        table = database.in_schema(inbox.table, inbox.outbox.table.name)
        nulls = ", ".join("NULL" for _ in REQUIRED_IN_OUTBOX)
        no_rows = f"SELECT {nulls} FROM {database.table_name(inbox)} WHERE 1 = 0"
        yield f"INSERT INTO {table} ({database.columns(REQUIRED_IN_OUTBOX)})\n{no_rows}"


def _empty_writes(database: Database, table: str, required: tuple[str, ...], *, update: bool) -> Iterator[str]:
    """Yield an INSERT of no rows into the `required` columns, and optionally an UPDATE of no rows."""
    columns = database.columns(required)
    yield f"INSERT INTO {table} ({columns})\nSELECT {columns} FROM {table} WHERE 1 = 0"
    if update:
        column = database.quoted(required[0])
        yield f"UPDATE {table} SET {column} = {column} WHERE 1 = 0"
