"""Adds the requests that wait for a webhook's worker to the status of messages."""

from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime, timedelta

import sqlalchemy as sa

from ...cli.advice import advised
from ...dead_letters.commands.letters import Letters
from ...dead_letters.commands.with_letters import FindFormerMarkers, MessagesWithLetters
from ...operations.status.backlog import Backlogs, worker_advice
from ...operations.status.markers import Markers
from ...operations.status.state import (
    FINISHED_STATES,
    HoldingRequest,
    KeyValues,
    MarkerRow,
    RequestRow,
    State,
    Status,
)
from .requests import Requests
from .table import LATE_AFTER


class MessagesWithRequests(MessagesWithLetters):
    """The messages of an inbox with `broker.worker`."""

    def __init__(
        self,
        markers: Markers,
        letters: Letters,
        find_former_markers: FindFormerMarkers = lambda connection, letters: {},
        *,
        requests: Requests,
    ) -> None:
        super().__init__(markers, letters, find_former_markers)
        self._requests = requests
        if not requests.have_keys:
            self._nothing_stored = (
                "not applied: it was never delivered, or it was dropped, or its "
                "request waits for `run`. Requests are stored without their keys, so "
                "that cannot be looked up."
            )

    def backlogs(self, connection: sa.Connection) -> Backlogs:
        """Count each consumer's requests."""
        return self._requests.backlogs(connection)

    def longest_wait(self, connection: sa.Connection) -> timedelta:
        """Return the time since the oldest request arrived."""
        return self._requests.longest_wait(connection)

    def with_requests(
        self, connection: sa.Connection, statuses: Sequence[Status]
    ) -> list[Status]:
        """Give each status of a dead letter the request that will repeat its event."""
        letters = [status.letter for status in statuses if status.letter]
        found = self._requests.retrying(connection, letters)
        return [
            (
                status._replace(request=found.get(status.letter.id))
                if status.letter
                else status
            )
            for status in statuses
        ]

    def holding_requests(
        self, connection: sa.Connection, ids: Sequence[int]
    ) -> Mapping[int, Sequence[HoldingRequest]]:
        """Return the webhook requests that retry each of these dead letters."""
        return self._requests.holding(connection, ids)

    def _statuses(
        self,
        connection: sa.Connection,
        markers: Iterable[MarkerRow],
        key: KeyValues | None,
        now: datetime,
    ) -> list[Status]:
        statuses = super()._statuses(connection, markers, key, now)
        if key is None:
            return statuses
        waiting: dict[str, RequestRow] = {}
        for request in self._requests.with_key(connection, key):
            waiting.setdefault(request.consumer, request)
        statuses = [
            status._replace(request=waiting.get(status.consumer, status.request))
            for status in self.with_requests(connection, statuses)
        ]
        known = {status.consumer for status in statuses}
        return statuses + [
            Status(consumer, key, None, None, State.WAITING, now, request=request)
            for consumer, request in waiting.items()
            if consumer not in known
        ]

    def _describe_next(self, status: Status) -> str:
        letter = status.letter
        if status.state in (*FINISHED_STATES, State.RUNNING):
            return ""
        is_failing = letter and status.state in (State.RETRYING, State.OVERDUE)
        replay = advised(f"dead-letters replay {letter.id}") if letter else ""
        if status.request:
            text = self._describe_request(status.request, status.now)
            if status.state is State.WAITING:
                return f"not applied yet. {text}"
            return f"{text} To retry it now, run {replay}." if is_failing else text
        if letter and letter.is_request:  # Its consumer was removed.
            return super()._describe_next(status)
        if is_failing:
            return f"No stored request retries it: fix the cause, then run {replay}."
        return ""

    def _describe_request(self, request: RequestRow, now: datetime) -> str:
        due = f"{request.due_at:%Y-%m-%d %H:%M:%S} UTC"
        name = self.markers.inbox.name_in_spec(request.consumer)
        if request.due_at > now:
            if request.is_leased:
                return "A worker has taken its request."
            return f"The worker retries its request at {due}."
        text = f"Its request has waited for the worker since {due}."
        if now - request.due_at > LATE_AFTER:
            return f"{text} {worker_advice(name)}"
        return f"{text} {advised(f'run {name}')} applies it."
