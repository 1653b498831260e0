"""The `stats` command."""

from argparse import SUPPRESS, ArgumentParser, Namespace
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any

import sqlalchemy as sa

from ...cli.advice import advised
from ...cli.command import TransactionCommand
from ...cli.output import table
from ...support.command_results import CommandResult, UsageError
from ...support.dialects import dialect_name
from ...support.queries import SECONDS_PER_DAY, ago, read, skip_uncommitted
from .alerts import count_alerts
from .backlog import Backlogs
from .messages import Messages
from .state import Status

Counts = dict[str, Any]  # One row of the output.


@dataclass
class Stats(TransactionCommand):
    """Counts markers, dead letters and alerts."""

    messages: Messages
    # With a retention period, returns the condition for what a purge would delete.
    is_purgeable: Callable[[sa.Connection], sa.ColumnElement[bool]] | None = None

    name = "stats"
    help = "count each consumer's markers"
    description = (
        "Count each consumer's markers and show their age. This scans the whole table."
    )

    def add_arguments(self, parser: ArgumentParser) -> None:
        """Accept --prometheus, only to name the setting that it needs."""
        parser.add_argument("--prometheus", action="store_true", help=SUPPRESS)

    def run(self, connection: sa.Connection, options: Namespace) -> CommandResult:
        """Return the counts as a table, followed by the totals."""
        if options.prometheus:
            raise UsageError("--prometheus needs `telemetry: true` in the spec")
        rows = self._count_markers(connection)
        lines = [table(rows)] if rows else []
        lines += _marker_totals(rows)
        if self.messages.can_be_unfinished:
            statuses = self.messages.find(connection)
            lines += _alert_totals(statuses)
            backlogs = self.messages.backlogs(connection)
            lines += backlogs.describe()
            rows = self._add_status_counts(rows, statuses, backlogs)
        return CommandResult(rows, "\n".join(lines))

    def _count_markers(self, connection: sa.Connection) -> list[Counts]:
        markers = self.messages.markers
        groups = [markers.consumer.label("consumer")]
        if markers.state is not None:
            groups.append(markers.state.label("state"))
        received_at = markers.inbox.table.c[markers.inbox.received_at]
        conditions = {
            "last_24_h": received_at
            > ago(dialect_name(connection.dialect), SECONDS_PER_DAY)
        }
        if self.is_purgeable:
            conditions["can_be_purged"] = self.is_purgeable(connection)
        query = sa.select(
            *groups,
            sa.func.count().label("markers"),
            *(
                sa.func.count(sa.case((condition, 1))).label(name)
                for name, condition in conditions.items()
            ),
            sa.func.min(received_at).label("oldest"),
            sa.func.max(received_at).label("newest"),
        )
        query = query.group_by(*groups).order_by(*groups)
        return read(connection, skip_uncommitted(query, markers.inbox.table))

    def _add_status_counts(
        self, rows: Sequence[Counts], statuses: Sequence[Status], backlogs: Backlogs
    ) -> list[Counts]:
        """Count dead letters and alerts in the row of their consumer and state."""
        empty: Counts = {"consumer": None, "markers": 0, "last_24_h": 0}
        if self.is_purgeable:
            empty["can_be_purged"] = 0
        empty |= {"oldest": None, "newest": None, "letters": 0, "alerts": 0}
        if backlogs:
            empty["waiting_requests"] = 0
        groups = {(row["consumer"], row.get("state")): empty | row for row in rows}
        for status in statuses:
            labels: dict[str, str | None] = {"consumer": status.consumer}
            if self.messages.markers.state is not None:
                labels["state"] = status.marker.state if status.marker else None
            row = groups.setdefault(
                (status.consumer, labels.get("state")), empty | labels
            )
            row["letters"] += int(status.letter is not None)
            row["alerts"] += int(status.alerts)
        for backlog in backlogs:
            labels = {"consumer": backlog.consumer}
            if self.messages.markers.state is not None:
                labels["state"] = None
            row = groups.setdefault((backlog.consumer, None), empty | labels)
            row["waiting_requests"] = backlog.waiting
            row["alerts"] += backlog.late
        return list(groups.values())


def _marker_totals(rows: Sequence[Counts]) -> list[str]:
    total = sum(row["markers"] for row in rows)
    recent = sum(row["last_24_h"] for row in rows)
    markers = _counted(total, "marker", "markers")
    lines = [f"{markers}, {recent:,} of them from the last 24 hours."]
    if expired := sum(row.get("can_be_purged", 0) for row in rows):
        markers_have = _counted(expired, "marker has", "markers have")
        lines.append(f"{markers_have} expired. Run {advised('purge')}.")
    return lines


def _alert_totals(statuses: Sequence[Status]) -> list[str]:
    alerts = count_alerts(statuses)
    lines: list[str] = []
    if alerts.dead:
        letters_need = _counted(alerts.dead, "dead letter needs", "dead letters need")
        lines.append(f"{letters_need} review. Run {advised('dead-letters list')}.")
    lines += alerts.describe_failing()
    if alerts.claims:
        claims_need = _counted(alerts.claims, "claim needs", "claims need")
        lines.append(f"{claims_need} review. Run {advised('unfinished')}.")
    return lines


def _counted(number: int, singular: str, plural: str) -> str:
    return f"{number:,} {singular if number == 1 else plural}"
