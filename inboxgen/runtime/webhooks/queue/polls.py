"""Decides what each poll of the request queue does besides leasing requests.

Neither measure can skip a request: both only change how soon a poll finds it.
"""

from datetime import datetime, timedelta
from math import inf
from time import monotonic

import sqlalchemy as sa

from ...dead_letters.request_identities import due_at
from ...support.dialects import dialect_name
from ...worker.protocol import Message
from .table import Lease, RequestQueue

_REDATE_SECONDS = 30
_FULL_POLL_SHARE = 0.05  # of a loop's time
_MAX_SECONDS_BETWEEN_FULL_POLLS = 10
_COMMIT_MARGIN = timedelta(seconds=1)  # A request is due before its row is visible.


class Polls:
    """The polls of one loop.

    While a snapshot is open, PostgreSQL keeps the index entries of finished requests,
    and a full poll reads them all. So after a slow one, polls continue from the last
    position. The next full poll finds expired leases, and whatever is behind it.
    """

    def __init__(self, queue: RequestQueue, consumer: str) -> None:
        self._queue = queue
        self._consumer = consumer
        self._redate_at = -inf
        self._full_poll_at = -inf
        self._position: datetime | None = None

    def take(self, connection: sa.Connection, limit: int) -> list[Message[Lease]]:
        """Lease requests."""
        queue, consumer = self._queue, self._consumer
        if monotonic() >= self._redate_at and not queue.redate(connection, consumer):
            self._redate_at = monotonic() + _REDATE_SECONDS
        if dialect_name(connection.dialect) != "postgresql":
            return queue.take(connection, consumer, limit)

        now, started = queue.now(connection), monotonic()
        since = self._position if started < self._full_poll_at else None
        messages = queue.take(connection, consumer, limit, since=since)
        if since is None:
            pause = (monotonic() - started) / _FULL_POLL_SHARE
            self._full_poll_at = started + min(pause, _MAX_SECONDS_BETWEEN_FULL_POLLS)
        reached = due_at(messages[-1].raw.before.identity) if messages else now
        self._position = reached - _COMMIT_MARGIN
        return messages
