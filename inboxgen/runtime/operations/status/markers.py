"""Reads and describes the rows of the inbox table."""

from collections.abc import Collection
from datetime import datetime, timedelta
from typing import Any

import sqlalchemy as sa

from ...cli.advice import advised
from ...inbox.definition import InboxDefinition
from ...support.parameters import has_key
from ...support.queries import read, skip_uncommitted
from .state import KeyValues, MarkerRow


class Markers:
    """The markers of an inbox whose effects are all in the transaction.

    Args:
        inbox: The inbox.
        retention: The retention period in seconds, if the spec has one.
        adopted: Whether the table may have rows that another program wrote.
        versioned: The consumers that skip a message if its entity has a newer version.
    """

    def __init__(
        self,
        inbox: InboxDefinition,
        *,
        retention: int | None = None,
        adopted: bool = False,
        versioned: Collection[str] = (),
    ) -> None:
        self.inbox = inbox
        self.consumer = inbox.table.c[inbox.consumer]
        self.state: sa.Column[str] | None = None  # Only claims have one.
        self.key_columns = [
            column for column in inbox.unique_key if column is not self.consumer
        ]
        self._retention = retention
        self._adopted = adopted
        self._versioned = versioned

    def matches(self, key: KeyValues) -> sa.ColumnElement[bool]:
        """Return the condition for the markers that have this key."""
        return sa.and_(*has_key(self.inbox.table, key))

    def read(
        self, connection: sa.Connection, condition: sa.ColumnElement[bool]
    ) -> list[MarkerRow]:
        """Return the markers that satisfy `condition`."""
        key_columns = {
            f"key_{index}": column for index, column in enumerate(self.key_columns)
        }
        extra_names = self.inbox.extra.names if self.inbox.extra else ()
        extra_columns = {
            f"extra_{index}": self.inbox.table.c[name]
            for index, name in enumerate(extra_names)
        }
        columns = key_columns | extra_columns | self._columns()
        if self.inbox.fingerprint:
            columns["fingerprint"] = self.inbox.table.c[self.inbox.fingerprint]
        query = sa.select(*(column.label(label) for label, column in columns.items()))
        query = skip_uncommitted(query.where(condition), self.inbox.table)
        markers: list[MarkerRow] = []
        for row in read(connection, query):
            key = {column.name: row.pop(label) for label, column in key_columns.items()}
            extra = {
                column.name: row.pop(label) for label, column in extra_columns.items()
            }
            markers.append(MarkerRow(key, **row, is_adopted=self._adopted, extra=extra))
        return markers

    def read_unfinished(self, connection: sa.Connection) -> list[MarkerRow]:
        """Return the markers whose effect is not done. Only a claim can be one."""
        return []

    def summarize(self, marker: MarkerRow, now: datetime) -> dict[str, object]:
        """Return the marker's fields for the JSON output."""
        return {
            "state": "unprocessed" if marker.is_unprocessed else marker.state,
            **self._details(marker),
            **({"extra_columns": marker.extra} if marker.extra else {}),
            "received_at": marker.received_at,
            "processed_at": marker.processed_at,
            "now": now,
        }

    def describe(self, marker: MarkerRow, now: datetime) -> str:
        """Describe the state of a marker's message, and what happens to it next."""
        if marker.is_unprocessed:
            return (
                "possibly not applied: its row has no processing time, yet deliveries "
                f"count as duplicates. Run {advised('probe')} for the fix."
            )
        changed_at = marker.processed_at or marker.received_at
        outcome = "applied"
        if marker.was_dropped:
            outcome = "not applied, and closed"
        elif marker.consumer in self._versioned:
            outcome = "applied, or skipped as outdated,"
        summary = f"{outcome} at {changed_at:%Y-%m-%d %H:%M:%S} UTC."
        if self._retention is None:
            return f"{summary} Redeliveries are ignored."
        until = changed_at + timedelta(seconds=self._retention)
        if until < now:
            return f"{summary} The marker has expired. `purge` ends deduplication."
        return f"{summary} Redeliveries are ignored until {until:%Y-%m-%d %H:%M} UTC."

    def _columns(self) -> dict[str, sa.Column[Any]]:
        """Return the columns to read, by the fields of MarkerRow."""
        column = self.inbox.table.c
        return {
            "id": column[self.inbox.id],
            "consumer": self.consumer,
            "received_at": column[self.inbox.received_at],
            "processed_at": column[self.inbox.processed_at],
        }

    def _details(self, marker: MarkerRow) -> dict[str, object]:
        """Return the JSON fields that follow the state."""
        return {}
