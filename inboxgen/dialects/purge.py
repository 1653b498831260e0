"""Build the SQL that selects the markers to purge, and the checks of the purge job."""

import json
from collections.abc import Iterator
from dataclasses import replace
from hashlib import sha256

from inboxgen.dialects.adopted import consumer_literal, may_be_adopted, own_consumers
from inboxgen.dialects.database import Database
from inboxgen.dialects.literals import text
from inboxgen.model import MYSQL_DIALECTS, Dialect, Inbox, KeyColumn, Kind
from inboxgen.names import shorten
from inboxgen.runtime.operations.probe.checks import Check
from inboxgen.runtime.operations.probe.texts import TENANT
from inboxgen.runtime.operations.purge import ACCEPTED_PREFIX_LENGTH, ACCEPTED_SUFFIX_PATTERN

# How long expired rows may remain before they are reported. A purge may run as rarely as once a week.
_GRACE_SECONDS = 7 * 86400
_STAMP_PREFIX = "inboxgen purge rules of "
_HAS_PG_CRON = "SELECT 1 FROM pg_tables WHERE schemaname = 'cron' AND tablename = 'job'"


def has_own_consumer(inbox: Inbox, database: Database, column: str) -> str:
    """Return the condition that the consumer in `column` belongs to this spec. Other services may share the table."""
    names = own_consumers(inbox)
    is_listed = f"{column} IN ({', '.join(consumer_literal(inbox, database, name) for name in names)})"
    if not inbox.letters:
        return is_listed
    alternatives = [is_listed, *(is_accepted_payload(inbox, database, column, name) for name in names)]
    return "(" + "\n    OR ".join(alternatives) + ")"


def is_accepted_payload(inbox: Inbox, database: Database, column: str, consumer: str) -> str:
    """Return the condition that `column` holds a name that `replay --accept-payload` derived from `consumer`."""
    substring = "SUBSTR" if database.dialect is Dialect.SQLITE else "SUBSTRING"
    prefix = consumer[:ACCEPTED_PREFIX_LENGTH]
    start = f"{substring}({column}, 1, {len(prefix)})"
    rest = f"{substring}({column}, {len(prefix) + 1}, {inbox.consumer_type.length})"
    return f"({start} = {consumer_literal(inbox, database, prefix)} AND {rest} LIKE '{ACCEPTED_SUFFIX_PATTERN}')"


def accepts_payloads(inbox: Inbox) -> bool:
    """Return whether `replay --accept-payload` can give a key a second marker."""
    return inbox.letters is not None and any(consumer.fingerprint for consumer in inbox.consumers)


def keeps_former_keys(inbox: Inbox) -> bool:
    """Return whether a dead letter's message can have a marker from before a column was added to the key."""
    return inbox.letters is not None and bool(inbox.key_backfills) and len(inbox.key) > 1


def is_former_key_of_letter(inbox: Inbox, database: Database, alias: str) -> str:
    """Return the condition that the marker `alias` is backfilled, and that a dead letter may be of its message."""
    assert inbox.letters is not None
    backfills = inbox.key_backfills
    added = [column for field in backfills for column in inbox.key if column.field == field]
    oldest = [column for column in inbox.key if column not in added] or added[:1]
    newest = added[-1]  # Every former key lacks it.
    conditions = [
        f"{alias}.{database.quoted(newest.column)} = {database.literal(newest.type, backfills[newest.field])}"
    ]

    letters = f"FROM {database.in_schema(inbox.table, inbox.letters.name)} AS letter"
    stored_key = f"letter.{database.quoted(inbox.letters.message_key)}"
    # Python computes a digest, and the id of a Kafka record that has none.
    comparable = [column for column in oldest if column.type.kind is not Kind.DIGEST and not inbox.fallback]
    for column in comparable:
        of_marker, of_letter = database.key_operands(
            f"{alias}.{database.quoted(column.column)}",
            column.type.kind,
            _stored_field(inbox, database, stored_key, column),
        )
        conditions.append(f"{of_marker} IN (\n    SELECT {of_letter}\n    {letters}\n)")
    if not comparable:
        conditions.append(f"EXISTS (SELECT 1 {letters})")
    return "\nAND ".join(conditions)


def _stored_field(inbox: Inbox, database: Database, stored_key: str, column: KeyColumn) -> str:
    former_names = [old for old, new in inbox.key_renames.items() if new == column.field]
    value = ", ".join(database.json_value(stored_key, name) for name in (column.field, *former_names))
    if former_names:
        value = f"COALESCE({value})"
    return f"REPLACE({value}, '-', '')" if column.type.kind is Kind.UUID else value


def procedure_name(inbox: Inbox) -> str:
    """Return the unquoted name of the stored procedure on MySQL and MariaDB."""
    return shorten(f"purge_{inbox.name}")


def rules_stamp(inbox: Inbox) -> str:
    """Return the text that identifies the rules of `purge.sql` in an installed copy."""
    table = inbox.table
    rules: list[object] = [
        inbox.retention.window.total_seconds() if inbox.retention else None,
        own_consumers(inbox),
        [table.name, table.id, table.consumer, table.received_at, table.processed_at],
        inbox.letters.name if inbox.letters else None,
        bool(inbox.claim_columns),
        may_be_adopted(inbox),
    ]
    if table.distribution:
        rules.append("distributed")
    if accepts_payloads(inbox):
        rules.append(inbox.dedup_columns)
    if keeps_former_keys(inbox):
        rules.append((inbox.dedup_columns, inbox.key_backfills, inbox.key_renames))
    return f"{_STAMP_PREFIX}{inbox.name}: {sha256(json.dumps(rules).encode()).hexdigest()[:12]}"


def purge_probes(inbox: Inbox, database: Database) -> Iterator[Check]:
    """Yield the checks that detect a missing purge job, or an installed script with outdated rules."""
    script_table = database.table_name(inbox)
    if inbox.table.per_tenant:
        inbox = replace(inbox, table=replace(inbox.table, schema=TENANT))
    if inbox.retention:
        yield _old_markers(inbox, database, int(inbox.retention.window.total_seconds()))
        fix = f"Reinstall {inbox.golden_folder}/{database.dialect}/purge.sql"
        if not inbox.layout.has_golden:
            fix = "Remove it, or reinstall purge.sql. If you have no such file, remove `golden: false` and regenerate"
    else:
        fix = "Remove it: the spec has no retention period"
    if query := _outdated_scripts(inbox, database, script_table):
        only_if = _HAS_PG_CRON if database.dialect is Dialect.POSTGRESQL else ""
        yield Check("purge-script", query, fix, only_if)


def package_command(inbox: Inbox, name: str) -> str:
    """Return a command of the generated package as a check's fix, for the tenant that was checked."""
    tenant = f" --schema '{TENANT}'" if inbox.table.per_tenant else ""
    return f"python -m {inbox.module} {name}{tenant}"


def _old_markers(inbox: Inbox, database: Database, retention_seconds: int) -> Check:
    from_markers = f"FROM {database.table_name(inbox)}{database.skip_locked_hint}"
    marker_id = database.quoted(inbox.table.id)
    received_at = database.quoted(inbox.table.received_at)
    can_expire = has_own_consumer(inbox, database, database.quoted(inbox.table.consumer))
    for column in inbox.claim_columns:
        if column.field == "state":
            can_expire += f" AND {database.quoted(column.column)} = 'done'"
    cutoff = database.ago(retention_seconds + _GRACE_SECONDS)
    # A purge starts at the lowest id, so checking that row is enough.
    is_first = f"{marker_id} = (SELECT MIN({marker_id}) {from_markers}\n    WHERE {can_expire})"
    query = f"SELECT {received_at} {from_markers}\nWHERE {is_first}\n    AND {received_at} <= {cutoff}"
    fix = package_command(inbox, "purge") if inbox.has_cli else f"Call {inbox.module}.purge()"
    if inbox.letters:
        fix = f"Resolve old dead letters, then run {fix}"
    return Check("old-markers", query, fix)


def _outdated_scripts(inbox: Inbox, database: Database, script_table: str) -> str | None:
    """Return a query for the installed scripts that lack the current stamp, if the database has a scheduler."""
    stamp = rules_stamp(inbox)
    if database.dialect in MYSQL_DIALECTS:
        schema = text(inbox.table.schema) if inbox.table.schema else database.default_schema_sql
        return (
            "SELECT ROUTINE_NAME FROM information_schema.ROUTINES\n"
            f"WHERE ROUTINE_SCHEMA = {schema} AND ROUTINE_NAME = {text(procedure_name(inbox))}\n"
            f"    AND ROUTINE_COMMENT <> {text(stamp)}"
        )
    if database.dialect is Dialect.POSTGRESQL:
        jobs = "SELECT 'pg_cron job', jobid FROM cron.job\nWHERE active AND \"database\" = current_database()"
        position = "strpos(command, {})"
    elif database.dialect is Dialect.MSSQL:
        jobs = "SELECT 'job step', step_name FROM msdb.dbo.sysjobsteps\nWHERE database_name = DB_NAME()"
        position = "CHARINDEX(N{}, command)"
    else:
        return None

    def find(part: str) -> str:
        return position.format(text(part))

    # Scripts from before the stamp are recognized by their table.
    is_unstamped = f"{find(_STAMP_PREFIX)} = 0 AND {find(f'FROM {script_table} AS marker')} > 0"
    is_own = f"{find(f'{_STAMP_PREFIX}{inbox.name}:')} > 0"
    return f"{jobs}\n    AND {find(stamp)} = 0\n    AND ({is_own}\n        OR ({is_unstamped}))"
