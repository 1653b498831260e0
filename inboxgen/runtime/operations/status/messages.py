"""Finds the status of messages, and reports it in text and as JSON."""

from collections.abc import Iterable, Sequence
from datetime import datetime, timedelta

import sqlalchemy as sa

from ...cli.advice import advised
from ...support.queries import read_clock
from ...support.text import printable
from .backlog import Backlogs
from .markers import Markers
from .state import KeyValues, MarkerRow, State, Status, marker_state, waiting_state


class Messages:
    """The messages of an inbox that has no dead-letter table."""

    has_letters = False
    _nothing_stored = (
        "not applied: it was never delivered, or its handler failed or is still "
        "running. Unless it was dead-lettered, its next delivery processes it."
    )

    def __init__(self, markers: Markers) -> None:
        self.markers = markers

    @property
    def can_be_unfinished(self) -> bool:
        """Whether anything is stored about a message before it has been applied."""
        return self.has_letters or self.markers.state is not None

    def find(
        self,
        connection: sa.Connection,
        *,
        key: KeyValues | None = None,
        consumer: str | None = None,
    ) -> list[Status]:
        """Return a status for each dead letter, and for each marker that has none.

        Without a `key`, the markers of applied messages get no status of their own.
        """
        now = read_clock(connection)
        if key is None:
            markers = self.markers.read_unfinished(connection)
        else:
            markers = self.markers.read(connection, self.markers.matches(key))
        statuses = self._statuses(connection, markers, key, now)
        return [status for status in statuses if consumer in (None, status.consumer)]

    def backlogs(self, connection: sa.Connection) -> Backlogs:
        """Count the requests that wait for a webhook's worker. See with_requests.py."""
        return Backlogs()

    def longest_wait(self, connection: sa.Connection) -> timedelta:
        """Return the time since the oldest of those requests arrived."""
        return timedelta()

    def with_requests(
        self, connection: sa.Connection, statuses: Sequence[Status]
    ) -> list[Status]:
        """Set `request` in each status, as `find` does only if it has a key."""
        return list(statuses)

    def summarize(self, consumer: str, statuses: Sequence[Status]) -> dict[str, object]:
        """Return the JSON object for one consumer's statuses of one key."""
        summary: dict[str, object] = {"consumer": consumer, "state": None}
        for status in statuses:
            if status.marker:
                summary |= self.markers.summarize(status.marker, status.now)
        states = {status.state for status in statuses}
        summary["status"] = next(
            (state for state in State if state in states), State.UNKNOWN
        )
        summary["meaning"] = (
            " ".join(map(self.describe, statuses)) or self._nothing_stored
        )
        return summary

    def describe_all(self, consumer: str, statuses: Sequence[Status]) -> list[str]:
        """Return a line for each of one consumer's statuses of one key."""
        texts = [self.describe(status) + _describe_extra(status) for status in statuses]
        texts = texts or [self._nothing_stored]
        return [f"{printable(consumer)}: {text}" for text in texts]

    def describe(self, status: Status) -> str:
        """Describe the state of a message, and what happens to it next."""
        text = self._describe_rows(status)
        if status.marker and status.marker.is_released and not self.has_letters:
            text += (
                " If the broker has dead-lettered it, no delivery will come: "
                "send it back to this consumer unchanged."
            )
        text = f"{text} {self._describe_next(status)}".strip()
        if status.marker and status.marker.reason:
            text += f" Operator's note: {printable(status.marker.reason)}"
        return text

    def _statuses(
        self,
        connection: sa.Connection,
        markers: Iterable[MarkerRow],
        key: KeyValues | None,
        now: datetime,
    ) -> list[Status]:
        """Return the statuses of `markers`, and of whatever else has this key."""
        return [_status_of(marker, now) for marker in markers]

    def _describe_next(self, status: Status) -> str:
        """Describe what would retry a message, if its rows do not show that."""
        letter = status.letter
        if status.state is not State.OVERDUE:
            return ""
        if not (letter and (letter.is_abandoned or letter.is_request)):
            return "It is overdue: check that the broker still delivers it."
        replay = advised(f"dead-letters replay {letter.id}")
        if not letter.is_request:
            return f"Its sender never retries: fix the cause, then run {replay}."
        if letter.has_consumer:
            return f"The spec no longer has `broker.worker`, so run {replay}."
        drop = advised(f"dead-letters drop {letter.id}")
        return f"Its consumer is not in the spec: restore it, or run {drop}."

    def _describe_rows(self, status: Status) -> str:
        return self.markers.describe(status.marker, status.now) if status.marker else ""


def _describe_extra(status: Status) -> str:
    """List the marker's extra columns. repr() escapes what a sender may have added."""
    if not (status.marker and status.marker.extra):
        return ""
    values = [
        f"{name}={'NULL' if value is None else repr(value)}"
        for name, value in status.marker.extra.items()
    ]
    return f" Stored with {', '.join(values)}."


def _status_of(marker: MarkerRow, now: datetime) -> Status:
    state = marker_state(marker, now) or waiting_state(marker.received_at, now)
    return Status(marker.consumer, marker.key, marker, None, state, now)
