"""Adds Prometheus gauges to `stats`, for the textfile collector of node_exporter."""

from argparse import ArgumentParser, Namespace
from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from sqlalchemy import Connection

from ...cli.consumers import ConsumerNames
from ...cli.exposition import Gauges, Labels, format_gauge
from ...support.command_results import CommandResult, metrics_result
from .backlog import Backlog, Backlogs
from .state import Status
from .stats import Counts, Stats

# The metric name and help text for each count in a row.
_GAUGES = {
    "markers": ("inbox_markers", "Markers stored in the inbox."),
    "can_be_purged": ("inbox_purgeable_markers", "Markers that have expired."),
    "letters": ("inbox_dead_letters", "Messages in the dead-letter table."),
    "alerts": ("inbox_alerts", "Messages that need manual review."),
    "waiting_requests": (
        "inbox_waiting_requests",
        "Webhook requests that the worker has not finished.",
    ),
    "lateness_seconds": (
        "inbox_request_lateness_seconds",
        "How long the next webhook request has been due.",
    ),
}


@dataclass(kw_only=True)
class PrometheusStats(Stats):
    """The `stats` command of an inbox with `telemetry`."""

    consumers: ConsumerNames
    further_gauges: Callable[[Connection], Gauges] | None = None

    def add_arguments(self, parser: ArgumentParser) -> None:
        """Add --prometheus."""
        parser.add_argument(
            "--prometheus",
            action="store_true",
            help="print the counts in the Prometheus text format",
        )

    def run(self, connection: Connection, options: Namespace) -> CommandResult:
        """Return the counts as a table, or as gauges."""
        if not options.prometheus:
            return super().run(connection, options)
        rows = self._count_markers(connection)
        counts = ["markers", "can_be_purged"] if self.is_purgeable else ["markers"]
        if self.messages.can_be_unfinished:
            statuses = self.messages.find(connection)
            backlogs = self.messages.backlogs(connection)
            rows += _count_dead_letters(statuses)
            rows += self._count_alerts(statuses, backlogs)
            counts += ["letters", "alerts"] if self.messages.has_letters else ["alerts"]
            if backlogs:
                rows += map(_count_requests, backlogs)
                counts += ["waiting_requests", "lateness_seconds"]
        text = self._exposition(counts, rows)
        if self.further_gauges:
            further = self.further_gauges(connection)
            return metrics_result(rows + further.rows, f"{text}\n{further.text}")
        return metrics_result(rows, text)

    def _count_alerts(
        self, statuses: Sequence[Status], backlogs: Backlogs
    ) -> list[Counts]:
        """Count each consumer's alerts. Zeros keep the series from disappearing."""
        counts = Counter(dict.fromkeys(self.consumers.stored.values(), 0))
        counts.update(status.consumer for status in statuses if status.alerts)
        counts.update({backlog.consumer: backlog.late for backlog in backlogs})
        return [{"consumer": name, "alerts": count} for name, count in counts.items()]

    def _exposition(self, counts: Sequence[str], rows: Sequence[Counts]) -> str:
        """Return these counts of `rows` in the Prometheus text exposition format."""
        lines: list[str] = []
        for count in counts:
            metric, help_text = _GAUGES[count]
            samples = [(self._labels(row), row[count]) for row in rows if count in row]
            lines += format_gauge(metric, help_text, samples)
        return "\n".join(lines)

    def _labels(self, row: Counts) -> Labels:
        labels = {
            "inbox": self.messages.markers.inbox.name,
            "consumer": row["consumer"],
        }
        if "state" in row:
            labels["state"] = row["state"]
        return labels


def _count_requests(backlog: Backlog) -> Counts:
    return {
        "consumer": backlog.consumer,
        "waiting_requests": backlog.waiting,
        "lateness_seconds": int(backlog.lateness.total_seconds()),
    }


def _count_dead_letters(statuses: Sequence[Status]) -> list[Counts]:
    """Count the rows of the dead-letter table by consumer and stored state."""
    counts = Counter(
        (status.consumer, status.letter.state) for status in statuses if status.letter
    )
    return [
        {"consumer": consumer, "state": state, "letters": count}
        for (consumer, state), count in counts.items()
    ]
