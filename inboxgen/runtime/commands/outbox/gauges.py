"""The outbox's backlog as Prometheus gauges."""

import sqlalchemy as sa

from ...outbox.definition import Outbox
from ..exposition import Gauges, format_gauge
from .backlog import count_backlog

# The metric name and help text for each value in a row.
_GAUGES = {
    "waiting": ("outbox_waiting_messages", "Messages in the outbox."),
    "failing": ("outbox_failing_messages", "Messages whose last attempt failed."),
    "age_seconds": ("outbox_oldest_age_seconds", "Age of the oldest message."),
}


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
