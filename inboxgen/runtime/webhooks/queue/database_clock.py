"""Tells the database's time without a query for each reading."""

from datetime import UTC, datetime, timedelta
from math import inf
from time import monotonic

from sqlalchemy import Connection

from ...support.queries import read_clock

_SYNCHRONIZE_SECONDS = 60


class DatabaseClock:
    """The time that the routes and the workers share, even if a host's is wrong."""

    def __init__(self) -> None:
        # The database's time, and this process's monotonic time at that moment.
        self._reading = (datetime.now(UTC), -inf)

    def now(self, connection: Connection) -> datetime:
        """Return the current time, in UTC."""
        time, read_at = self._reading
        if monotonic() > read_at + _SYNCHRONIZE_SECONDS:
            time, read_at = self._reading = read_clock(connection), monotonic()
        return time + timedelta(seconds=monotonic() - read_at)
