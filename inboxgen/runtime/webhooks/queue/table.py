"""Keeps verified requests in the dead-letter table until a worker has finished them.

The invariant: a request gets a 2xx status only after its row is committed. That row is
deleted only when each of its events is applied, a duplicate, outdated, ignored or a
dead letter. An event that fails gets a row of its own, as with any broker.

A worker takes a request by making it due later, which changes the row's identity. Its
lease is lost when another worker does the same, and its statements then match no row.
Leases only save work: the marker is what prevents a second effect.

No handler's transaction touches a request's row, so nothing here waits for a handler,
except on SQLite. In that row, `attempts` counts the leases. During one, `last_at` is
when it began. `reason` is:

- WAITING if no attempt has begun,
- IN_FLIGHT during a lease, and after one has expired,
- RETRYING after an attempt that ended, and
- WORKER_CRASHED while it waits to run alone, because attempts were interrupted.
"""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from math import inf
from secrets import token_bytes
from time import monotonic
from typing import Any, NamedTuple

import sqlalchemy as sa
from sqlalchemy import Connection

from ...dead_letters import request_identities as identities
from ...dead_letters.headers import stored_headers
from ...dead_letters.letter import Row
from ...dead_letters.status import (
    DEAD,
    FAILING,
    HANDLER_FAILED,
    IN_FLIGHT,
    WAITING,
    WORKER_CRASHED,
)
from ...dead_letters.store import DeadLetters
from ...dead_letters.writing import fits
from ...decoding.decoder import Decoder
from ...decoding.delivery import Delivery
from ...decoding.own_decoder import listing_withheld_headers
from ...deliveries.counters import ATTEMPTS_HEADER
from ...deliveries.rules import MAX_REQUEST_DELAY_SECONDS, backoff_seconds
from ...support.dialects import dialect_name
from ...support.queries import read_clock, skip_uncommitted
from ...support.text import describe
from ...worker.protocol import Message

LEASE_SECONDS = 10
# A request that has been due for longer has no worker, or too few.
LATE_AFTER = timedelta(minutes=5)
_CLOCK_TOLERANCE = timedelta(seconds=1)
MAX_ROWS = 500  # in one statement, which is within every limit on parameters
# A poll ends with the request whose body reaches this total, so it takes at least one.
MAX_BYTES = 8 * 2**20
_MAX_ERROR_LENGTH = 1000

_SYNCHRONIZE_SECONDS = 60


class DatabaseClock:
    """Tells the database's time, without a query for each reading.

    The routes and the workers share that time, even if a host's clock is wrong.
    """

    def __init__(self) -> None:
        # The database's time, and this process's monotonic time at that moment.
        self._reading = (datetime.now(UTC), -inf)

    def now(self, connection: Connection) -> datetime:
        """Return the current time, in UTC."""
        time, read_at = self._reading
        if monotonic() > read_at + _SYNCHRONIZE_SECONDS:
            time, read_at = self._reading = read_clock(connection), monotonic()
        return time + timedelta(seconds=monotonic() - read_at)


class Place(NamedTuple):
    """The columns of a request's row that change while it is in the queue."""

    identity: bytes
    reason: str
    attempts: int


@dataclass
class Lease:
    """A worker's right to a request."""

    before: Place  # where the worker found the row
    current: Place

    @property
    def is_suspect(self) -> bool:
        """Whether the request may have crashed a worker."""
        return self.before.reason == WORKER_CRASHED

    @property
    def earlier_attempts(self) -> int:
        """The attempts before this one. See `RequestQueue.take` for the exception."""
        return 0 if self.before.reason == IN_FLIGHT else self.before.attempts


class RequestQueue:
    """The statements on stored requests. Consumers go by their names in the spec."""

    def __init__(self, letters: DeadLetters[Any], decoder: Decoder[Any]) -> None:
        self.letters = letters
        self._decoder = decoder
        self._clock = DatabaseClock()

        column, table = letters.column, letters.table
        is_due = column.identity.between(sa.bindparam("first"), sa.bindparam("last"))
        self._find_due = (
            sa.select(column.identity, column.reason, column.attempts, column.body_size)
            .where(is_due)
            .order_by(column.identity)
        )
        is_listed = column.identity.in_(sa.bindparam("identities", expanding=True))
        content = (column.identity, column.raw_headers, column.body)
        self._read = sa.select(*content).where(is_listed)
        self._delete = sa.delete(table).where(is_listed)
        self._inserts: dict[str, sa.Insert] = {}  # by the dialect's name

    def add(self, connection: sa.Connection, consumer: str, delivery: Delivery) -> None:
        """Store a request. None of the user's code runs, because it could crash."""
        column, decoder = self.letters.column, self._decoder
        key = None
        if not (decoder.runs_user_code or decoder.format.has_items):
            with suppress(Exception):  # The worker reports it. Only `why` needs this.
                key = decoder.key_of(decoder.item_of(delivery))
        if decoder.runs_user_code:
            kept = self.letters.header_filter.without_credentials(delivery.headers)
            delivery = listing_withheld_headers(delivery, kept)
        letter = self.letters.build(consumer, key, delivery.body, delivery.headers)
        if not fits(connection, letter):
            raise ValueError(
                f"a request of {len(delivery.body)} bytes is too large for the "
                "dead-letter table. On MySQL or MariaDB, raise max_allowed_packet"
            )
        now = self._clock.now(connection)
        values = letter.content | {
            column.identity: identities.new_identity(letter.consumer, now),
            column.state: FAILING,  # so that an inbox without a worker replays it
            column.reason: WAITING,
            column.attempts: 0,
        }
        parameters = {field.key: value for field, value in values.items()}
        connection.execute(self._insert(connection), parameters)

    def now(self, connection: sa.Connection) -> datetime:
        """Return the time by which requests are due."""
        return self._clock.now(connection)

    def redate(self, connection: sa.Connection, consumer: str) -> bool:
        """Make requests due that were stored while the clock was fast.

        Return whether there may be more. No other first attempt is in the future.
        """
        now, letters = self._clock.now(connection), self.letters
        first, last = identities.waiting_range(
            letters.stored_names[consumer],
            now + _CLOCK_TOLERANCE,
            identities.END_OF_TIME,
        )
        query = self._find_due.where(letters.column.reason == WAITING).limit(MAX_ROWS)
        rows = connection.execute(
            skip_uncommitted(query, letters.table), {"first": first, "last": last}
        ).all()
        moves: list[tuple[Place, Place]] = []
        for position, (identity, reason, attempts, _) in enumerate(rows, -len(rows)):
            place = Place(identity, reason, attempts)
            moves.append((place, _later(place, now, position / 1e6, WAITING)))
        self._move(connection, moves)
        return len(rows) == MAX_ROWS

    def lateness(self, connection: sa.Connection, consumer: str) -> timedelta:
        """Return the longest time for which a request has been due."""
        now = self._clock.now(connection)
        query = skip_uncommitted(self._find_due.limit(1), self.letters.table)
        oldest = [connection.scalar(query, lane) for lane in self._due(consumer, now)]
        due_times = [identities.due_at(identity) for identity in oldest if identity]
        return now - min(due_times, default=now)

    def take(
        self,
        connection: sa.Connection,
        consumer: str,
        limit: int,
        *,
        since: datetime | None = None,
        until: datetime | None = None,
    ) -> list[Message[Lease]]:
        """Lease the interrupted requests, and then those that have been due longest.

        A first attempt that was interrupted simply starts again, so that a kill delays
        little. After any other, the request waits as after a failure, and runs alone.

        `since` skips the interrupted requests, and those that were due before it.
        `until` replaces the time by which a request must be due.
        """
        now = self._clock.now(connection)
        lanes = self._due(consumer, until or now, since)
        leases: list[Lease] = []
        moves: list[tuple[Place, Place]] = []
        for place in self._lock_due(connection, lanes, min(limit, MAX_ROWS)):
            if place.reason == IN_FLIGHT and place.attempts > 1:
                delay = backoff_seconds(place.attempts, MAX_REQUEST_DELAY_SECONDS)
                moved = _later(place, now, delay, WORKER_CRASHED)
            else:
                moved = _later(place, now, LEASE_SECONDS, IN_FLIGHT)
                moved = moved._replace(attempts=place.attempts + 1)
                leases.append(Lease(place, moved))
            moves.append((place, moved))
        self._move(connection, moves)
        return self._messages(connection, leases)

    def postpone(
        self,
        connection: sa.Connection,
        leases: Sequence[Lease],
        seconds: float,
        reason: str,
    ) -> list[Place]:
        """Make requests due after `seconds`, and return their new places."""
        now = self._clock.now(connection)
        current = [lease.current for lease in leases]
        moved = [_later(place, now, seconds, reason) for place in current]
        moves = list(zip(current, moved, strict=True))
        self._move(connection, moves, is_renewal=reason == IN_FLIGHT)
        return moved

    def release(self, connection: sa.Connection, leases: Sequence[Lease]) -> None:
        """Put requests back where they were, because no attempt has begun."""
        self._move(connection, [(lease.current, lease.before) for lease in leases])

    def remove(self, connection: sa.Connection, leases: Sequence[Lease]) -> None:
        """Delete requests whose events are all finished or dead letters."""
        finished = [lease.current.identity for lease in leases]
        for start in range(0, len(finished), MAX_ROWS):
            some = finished[start : start + MAX_ROWS]
            connection.execute(self._delete, {"identities": some})

    def give_up(self, connection: sa.Connection, lease: Lease, error: str) -> None:
        """Make a request's own row a dead letter, which takes it out of the queue."""
        column, identity = self.letters.column, lease.current.identity
        update = self.letters.touch(identity, self.letters.now(connection))
        values = {
            column.identity: token_bytes(len(identity)),
            column.state: DEAD,
            column.reason: HANDLER_FAILED,
            column.error: error[:_MAX_ERROR_LENGTH],
        }
        connection.execute(update.values(values))

    def _insert(self, connection: sa.Connection) -> sa.Insert:
        dialect = dialect_name(connection.dialect)
        if dialect not in self._inserts:
            column, now = self.letters.column, self.letters.now(connection)
            times = {column.first_at: now, column.last_at: now}
            self._inserts[dialect] = self.letters.insert().values(times)
        return self._inserts[dialect]

    def _due(
        self, consumer: str, now: datetime, since: datetime | None = None
    ) -> list[dict[str, bytes]]:
        """Return the parameters of `_find_due` for each lane."""
        name = self.letters.stored_names[consumer]
        ranges = identities.due_ranges(name, now)
        if since is not None:
            ranges = [identities.waiting_range(name, since, now)]
        return [{"first": first, "last": last} for first, last in ranges]

    def _lock_due(
        self, connection: sa.Connection, lanes: Sequence[dict[str, bytes]], limit: int
    ) -> list[Place]:
        places: list[Place] = []
        total_size = 0
        for lane in lanes:
            if len(places) < limit:
                query = (
                    self._find_due.limit(limit - len(places))
                    .with_for_update(skip_locked=True)
                    .with_hint(self.letters.table, "WITH (UPDLOCK, READPAST)", "mssql")
                )
                for identity, reason, attempts, size in connection.execute(
                    query, lane
                ).all():
                    places.append(Place(identity, reason, attempts))
                    total_size += size or 0
                    if total_size >= MAX_BYTES:
                        return places
        return places

    def _move(
        self,
        connection: sa.Connection,
        moves: Sequence[tuple[Place, Place]],
        *,
        is_renewal: bool = False,
    ) -> None:
        """Give each row its new place, unless it has left the old one."""
        if not moves:
            return
        column = self.letters.column
        update = self.letters.update(sa.bindparam("old"))
        if not is_renewal:
            update = update.values({column.last_at: self.letters.now(connection)})
        parameters = [
            {
                "old": old.identity,
                column.identity.key: new.identity,
                column.reason.key: new.reason,
                column.attempts.key: new.attempts,
            }
            for old, new in moves
        ]
        connection.execute(update, parameters)

    def _messages(
        self, connection: sa.Connection, leases: Sequence[Lease]
    ) -> list[Message[Lease]]:
        """Read the leased requests. On SQLite, another worker may have been faster."""
        if not leases:
            return []
        leased = [lease.current.identity for lease in leases]
        rows = {
            identity: {"raw_headers": raw_headers, "body": body}
            for identity, raw_headers, body in connection.execute(
                self._read, {"identities": leased}
            )
        }
        messages: list[Message[Lease]] = []
        for lease in leases:
            if row := rows.get(lease.current.identity):
                try:
                    messages.append(_message(row, lease))
                except Exception as error:  # It must not block the rows behind it.
                    self.give_up(connection, lease, f"damaged: {describe(error)}")
        return messages


def _later(place: Place, now: datetime, seconds: float, reason: str) -> Place:
    identity = identities.rescheduled(place.identity, now + timedelta(seconds=seconds))
    identity = identities.in_lane(identity, is_leased=reason == IN_FLIGHT)
    return place._replace(identity=identity, reason=reason)


def _message(row: Row, lease: Lease) -> Message[Lease]:
    stored = Delivery(row["body"], stored_headers(row))
    envelope = stored.envelope._replace(delivery_count=lease.current.attempts)
    headers = {**stored.headers, ATTEMPTS_HEADER: lease.earlier_attempts}
    token = identities.token_of(lease.current.identity)
    return Message(Delivery.of(envelope, headers), lease, lease.is_suspect, token)
