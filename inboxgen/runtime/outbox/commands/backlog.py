"""Reports the messages that wait in the outbox, as text or as Prometheus gauges.

Payloads can hold secrets, so no query reads a payload, its key or its headers.
"""

from typing import Any

import sqlalchemy as sa

from ...cli import output
from ...cli.exposition import Gauges, format_gauge
from ...support.command_results import CommandResult
from ...support.queries import read, read_clock, skip_uncommitted
from ...support.text import printable
from ..definition import Outbox

_MAX_LISTED_ERRORS = 10
# Part of the reason that a relay stores for a message whose attempt hangs.
_STALL_TEXT = "--stall-timeout"
# The metric name and help text for each value in a row.
_GAUGES = {
    "waiting": ("outbox_waiting_messages", "Messages in the outbox."),
    "failing": ("outbox_failing_messages", "Messages whose last attempt failed."),
    "age_seconds": ("outbox_oldest_age_seconds", "Age of the oldest message."),
}


def count_backlog(connection: sa.Connection, table: sa.Table) -> list[dict[str, Any]]:
    """Return the counts and the greatest age for each destination that has rows."""
    destination = table.c.aggregatetype
    query = sa.select(
        destination.label("destination"),
        sa.func.count().label("waiting"),
        sa.func.count(table.c.retry_at).label("failing"),
        sa.func.min(table.c.created_at).label("oldest"),
    )
    query = query.group_by(destination).order_by(destination)
    rows = read(connection, skip_uncommitted(query, table))
    now = read_clock(connection)
    for row in rows:
        row["age_seconds"] = int((now - row.pop("oldest")).total_seconds())
    return rows


def report_backlog(
    connection: sa.Connection, table: sa.Table, max_age_seconds: int
) -> CommandResult:
    """Return the result of `outbox status`."""
    destinations = count_backlog(connection, table)
    errors = _listed_errors(connection, table)
    lines = [output.table(destinations) or "The outbox is empty."]
    lines += [
        f"{row['id']} ({printable(row['type'])} to {printable(row['destination'])}), "
        f"attempt {row['attempts']}: {printable(row['error'])}"
        for row in errors
    ]
    failing = sum(row["failing"] for row in destinations)
    if failing > len(errors):
        omitted = failing - len(errors)
        lines.append(f"This list omits {omitted:,} of {failing:,} failing rows.")
    is_late = any(row["age_seconds"] > max_age_seconds for row in destinations)
    if is_late:
        lines.append(
            f"Messages have waited for more than {max_age_seconds:,} seconds. "
            "Check that `relay` is running, and read its log."
        )
    data = {"destinations": destinations, "errors": errors}
    return CommandResult(data, "\n".join(lines), ok=not is_late)


def outbox_gauges(connection: sa.Connection, outbox: Outbox) -> Gauges:
    """Read the gauges of each destination. Zeros keep a series from disappearing."""
    zeros = dict.fromkeys(_GAUGES, 0)
    rows = {
        route.to: {"destination": route.to, **zeros} for route in outbox.routes.values()
    }
    rows |= {row["destination"]: row for row in count_backlog(connection, outbox.table)}
    lines: list[str] = []
    for name, (metric, help_text) in _GAUGES.items():
        samples = [
            ({"inbox": outbox.inbox.name, "destination": destination}, row[name])
            for destination, row in rows.items()
        ]
        lines += format_gauge(metric, help_text, samples)
    return Gauges(list(rows.values()), "\n".join(lines))


def select_summaries(table: sa.Table) -> sa.Select[Any]:
    """Select what describes each message without its content, oldest first."""
    columns = [
        table.c.id,
        table.c.type,
        table.c.aggregatetype.label("destination"),
        table.c.created_at,
        table.c.attempts,
        table.c.error,
    ]
    return skip_uncommitted(sa.select(*columns).order_by(table.c.seq), table)


def _listed_errors(connection: sa.Connection, table: sa.Table) -> list[dict[str, Any]]:
    """Return the oldest rows that stalled a relay, then the oldest other failures."""
    failing = select_summaries(table).where(table.c.retry_at.is_not(None))
    failing = failing.limit(_MAX_LISTED_ERRORS)
    is_stuck = table.c.error.like(f"%{_STALL_TEXT}%")
    stuck = read(connection, failing.where(is_stuck))
    return stuck + read(connection, failing.where(~is_stuck))
