"""Build the checks that the generated `probe` command runs against a database."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from inboxgen.dialects.catalog import Probe
from inboxgen.dialects.database import Database
from inboxgen.dialects.probe_tables import RepeatedProbe, format_probe
from inboxgen.model import LETTER_TYPES, Inbox

# The sentence that describes a row of each check. {0} is the row's first value, and {row} is all of them. The rows
# of the other checks start with a sentence.
DESCRIPTIONS = {
    "version": "the server has version {0}",
    "replication": "the server reports {row}",
    "galera": "the server reports {row}",
    "key": "table {0} needs a unique key on ({1}), but {2}",
    "key-name": "the unique key of table {0} is named {1} instead of {2}",
    "collation": "the collation of {0} treats different values as equal",
    "other-key": "table {0} has the unique key {1}, which is not in the spec",
    "diversion": "table {0} has the {1} {2}",
    "trigger": "table {0} has the trigger {1}, which changes or deletes the inbox's rows",
    "constraint": "table {0} has {1}, which is not in the spec",
    "default": "column {0}.{1} does not default to '{2}'",
    "inheritance": "table {0} has the child table {1}",
    "unlogged": "table {0} is not durable",
    "engine": "table {0} uses {1} instead of plain InnoDB",
    "sequence": "the id sequence of table {0} {1}, {2}",
    "row-security": "table {0} has row-level security that applies to this user",
    "sql-mode": "sql_mode is '{0}', which is not strict",
    "durability": "{0} is {1}",
    "waiting": "{0} is {1}",
    "partition": "table {0} lacks a hash partition, and has only these: {1}",
    "citus": "table {0} is not in the Citus metadata",
    "colocation": "table {0} is not co-located with {1}",
    "old-markers": "the oldest marker was received at {0}",
    "purge-script": "an installed purge script is outdated ({row})",
    "unfinished": "consumer {0} has expired leases, {1} in all",
    "unprocessed": "consumer {0} has unprocessed rows, {1} in all",
    "no-receipt-time": "consumer {0} has undated rows, {1} in all",
}

# The consequence of each failed check. The names and texts appear in the output of `probe --json`.
CONSEQUENCES = {
    "version": "This version is not supported, so statements and checks can fail",
    "standby": "This server accepts no writes, so every delivery fails",
    "replication": "A failover can lose acknowledged messages and repeat external calls",
    "galera": "Two nodes can run a message's handler at once, but only one commits",
    "pooler": "In transaction mode, clients can share settings and prepared statements",
    "schema": "A migration has not run, so messages fail",
    "key": "Uniqueness is not enforced, so messages fail or are processed again",
    "key-name": "It works, but migrations and `classify` identify it by name",
    "collation": "Different ids compare as equal, so the second message is lost",
    "other-key": "Another unique key can reject new messages",
    "diversion": "It can discard a row, so that its message is rejected or lost",
    "trigger": "Messages can be rejected, lost or processed again",
    "constraint": "If it rejects a row, that row's message fails",
    "default": "Processed messages are stored in another state, and seem unfinished",
    "inheritance": "Unique keys do not cover its rows, so messages are processed again",
    "unlogged": "A crash empties it, so messages are lost or processed again",
    "engine": "Its changes survive a rollback, so messages are lost",
    "sequence": "It cannot generate unused ids, so new rows are rejected",
    "row-security": "Rows hidden from this user cause messages to be rejected",
    "sql-mode": "Long values are truncated, so different values can become equal",
    "durability": "A crash can lose the effects of acknowledged messages",
    "rights": "This user lacks a required privilege, so messages fail",
    "waiting": "A lock wait can outlast the broker's acknowledgement timeout",
    "old-markers": "Expired markers are not purged, so the table keeps growing",
    "purge-script": "Its rules are outdated, so it can delete needed markers",
    "unfinished": "These leases have expired, and the result of the work is unknown",
}

# The checks that find something that is often deliberate or harmless. They do not change the exit code.
WARNINGS = (
    "replication",
    "galera",
    "pooler",
    "key-name",
    "trigger",
    "constraint",
)

# The checks without which nothing shows that deduplication works. If one cannot run, the command fails.
ESSENTIAL = ("version", "key", "collation", "engine", "unlogged")

# With `schema: per-tenant`, the generated code replaces this placeholder with the tenant's schema.
TENANT = "<tenant>"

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


def _empty_writes(database: Database, table: str, required: tuple[str, ...], *, update: bool) -> Iterator[str]:
    """Yield an INSERT of no rows into the `required` columns, and optionally an UPDATE of no rows."""
    columns = database.columns(required)
    yield f"INSERT INTO {table} ({columns})\nSELECT {columns} FROM {table} WHERE 1 = 0"
    if update:
        column = database.quoted(required[0])
        yield f"UPDATE {table} SET {column} = {column} WHERE 1 = 0"
