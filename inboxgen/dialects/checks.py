"""Describe an inbox to the runtime's checks, for the generated `probe` command and for `inboxgen verify`."""

from collections.abc import Iterator
from dataclasses import replace

from inboxgen.dialects.adopted import adoption_probes
from inboxgen.dialects.database import Database
from inboxgen.dialects.purge import package_command, purge_probes
from inboxgen.model import ENTITY_TYPE, LETTER_TYPES, REQUIRED_IN_OUTBOX, Inbox, Kind, OnUnknown, Uniqueness
from inboxgen.model.table import IDS_PER_NODE
from inboxgen.runtime.operations.probe.builder import CheckBuilder
from inboxgen.runtime.operations.probe.checks import Check
from inboxgen.runtime.operations.probe.tables import FormerKey, Table, Tables, TextKey
from inboxgen.runtime.operations.probe.texts import TENANT

# How long an expired lease may remain before it is reported.
_SWEEP_GRACE_SECONDS = 3600


def all_probes(inbox: Inbox, database: Database) -> list[Check]:
    """Return the checks for `inbox` on `database`, in the order in which they must run."""
    return list(check_builder(inbox, database).build())


def check_builder(inbox: Inbox, database: Database) -> CheckBuilder:
    """Return the builder that the generated package has for `database`."""
    tables = checked_tables(inbox)
    in_schema = replace(inbox, table=replace(inbox.table, schema=tables.schema))
    grants = "; ".join(database.consumer_grants(in_schema))
    return database.check_builder(
        tables=tables,
        grants=grants,
        deletes_markers=bool(grants) and database.deletes_markers(inbox),  # SQLite has no privileges.
        text_keys=tuple(_text_keys(inbox, database)),
        sweep_checks=tuple(_sweep_probes(in_schema, database)),
        purge_checks=tuple(purge_probes(inbox, database)),
        adoption_checks=tuple(adoption_probes(inbox, database)),
    )


def checked_tables(inbox: Inbox) -> Tables:
    """Describe the inbox's tables, including those that only the previous release uses."""
    table = inbox.table
    state = next((column for column in inbox.claim_columns if column.field == "state"), None)
    colocate_with = table.distribution.colocate_with if table.distribution else ""
    return Tables(
        schema=TENANT if table.per_tenant else table.schema,
        markers=_markers(inbox),
        marker_columns=inbox.spec_columns,
        marker_times=(table.received_at, table.processed_at),
        updates_markers=Database.updates(inbox),
        state_column=state.column if state else "",
        state_default=state.default if state else "",
        has_previous_key=inbox.leftover is not None,
        former_keys=_former_keys(inbox),
        is_adopted=table.was == table.name,
        dead_letters=_dead_letters(inbox),
        versions=_versions(inbox),
        outbox=_outbox(inbox),
        partitioned_by=table.hash_column if table.partitioning else "",
        distributed_by=table.hash_column if table.distribution else "",
        colocate_with=tuple(colocate_with.split(".")) if colocate_with else (),
        id_limit=IDS_PER_NODE if table.distribution else None,
    )


def _markers(inbox: Inbox) -> Table:
    key = inbox.dedup
    return Table(
        name=inbox.table.name,
        id=inbox.table.id,
        key=key.columns,
        key_name=key.name,
        key_is_index=key.uniqueness is Uniqueness.INDEX,
        inserted=(*key.columns, inbox.table.received_at),
    )


def _former_keys(inbox: Inbox) -> tuple[FormerKey, ...]:
    keys = inbox.history.replaced_keys
    return tuple(FormerKey(name=key.name, columns=key.columns, revision=key.revision) for key in keys)


def _dead_letters(inbox: Inbox) -> Table | None:
    table = inbox.dead_letter_table
    if table is None:
        return None
    inserted = tuple(getattr(table, field) for field in LETTER_TYPES if field != "id")
    return Table(name=table.name, id=table.id, key=(table.identity,), key_name=table.identity_key, inserted=inserted)


def _versions(inbox: Inbox) -> Table | None:
    table = inbox.version_table
    if table is None:
        return None
    key = (table.consumer, table.entity)
    inserted = (*key, table.version, table.applied_at)
    return Table(name=table.name, id="", key=key, key_name=table.primary_key, inserted=inserted)


def _outbox(inbox: Inbox) -> Table | None:
    table = inbox.outbox_table
    if table is None:
        return None
    return Table(name=table.name, id=table.id, inserted=REQUIRED_IN_OUTBOX if inbox.outbox else ())


def _text_keys(inbox: Inbox, database: Database) -> Iterator[TextKey]:
    columns = [(inbox.table.name, column.column, column.type) for column in inbox.key]
    if versions := inbox.version_table:
        columns.append((versions.name, versions.entity, ENTITY_TYPE))
    revisions = {(inbox.table.name, change.column): change.revision for change in inbox.history.retyped_columns}
    for table, column, key_type in columns:
        if key_type.kind in (Kind.STRING, Kind.ASCII):
            yield TextKey(
                table=table,
                column=column,
                type=database.column_type(key_type),
                ignores_trailing_spaces=key_type.kind in database.ignores_trailing_spaces,
                changed_by=revisions.get((table, column), ""),
            )


def _sweep_probes(inbox: Inbox, database: Database) -> Iterator[Check]:
    """Yield the check that detects a missing `sweep` job."""
    from_markers = f"FROM {database.table_name(inbox)}{database.skip_locked_hint}"
    claim = {column.field: database.quoted(column.column) for column in inbox.claim_columns}
    if claim:
        name = database.quoted(inbox.table.consumer)
        cutoff = database.ago(_SWEEP_GRACE_SECONDS)
        is_expired = f"{claim['state']} = 'in progress' AND {claim['leased_until']} <= {cutoff}"
        query = f"SELECT {name}, COUNT(*) {from_markers}\nWHERE {is_expired}\nGROUP BY {name} ORDER BY 1"
        yield Check("unfinished", query, _expired_leases_fix(inbox))


def _expired_leases_fix(inbox: Inbox) -> str:
    policies = {consumer.on_unknown for consumer in inbox.consumers if consumer.is_external}
    if not policies:
        return f"Use `release` on each message in `{package_command(inbox, 'unfinished')}`"
    sweep = package_command(inbox, "sweep")
    if OnUnknown.RETRY in policies:  # The sweep leaves such claims to their next delivery.
        return f"Run `{sweep}`, and redeliver the messages that remain"
    return sweep
