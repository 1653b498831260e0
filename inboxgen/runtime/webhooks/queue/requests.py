"""Reads the queue of a webhook's worker, without loading all of it.

These queries do not use `skip_uncommitted`: a request that a worker is moving still
needs its marker, and no handler's transaction locks its row.
"""

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from datetime import datetime, timedelta
from hashlib import sha256
from typing import Any
from uuid import UUID

import sqlalchemy as sa

from ...dead_letters.commands.letters import Letters, pages
from ...dead_letters.headers import stored_headers
from ...dead_letters.letter import Row
from ...dead_letters.request_identities import (
    END_OF_TIME,
    consumer_range,
    due_at,
    due_ranges,
)
from ...dead_letters.status import IN_FLIGHT, WAITING
from ...decoding.decoder import Decoder
from ...decoding.delivery import Delivery
from ...operations.status.backlog import Backlog, Backlogs
from ...operations.status.state import (
    OVERDUE_AFTER,
    HoldingRequest,
    KeyValues,
    LetterRow,
    RequestRow,
)
from ...support.queries import read, read_clock
from .holding_requests import RequestMatcher
from .table import LATE_AFTER

_FIELDS = ("id", "consumer", "identity", "reason", "message_key", "key_columns")
_MAX_PARTS = 10


class Requests:
    """The stored requests of the spec's consumers."""

    def __init__(self, letters: Letters, decoder: Decoder[Any]) -> None:
        self._letters = letters
        self._decoder = decoder
        self._store = letters.store
        self._column = letters.store.column
        self._is_queued = sa.or_(
            *(
                self._column.identity.between(*consumer_range(consumer))
                for consumer in self._store.stored_names.values()
            )
        )

    @property
    def have_keys(self) -> bool:
        """Whether the route stores a request's key. See `RequestQueue.add`."""
        return not (self._decoder.runs_user_code or self._decoder.format.has_items)

    def backlogs(self, connection: sa.Connection) -> Backlogs:
        """Count each consumer's requests, and name those that hang."""
        now = read_clock(connection)
        backlogs = Backlogs()
        for name, consumer in self._store.stored_names.items():
            waiting = self._count(connection, consumer_range(consumer))
            late = sum(
                self._count(connection, lane)
                for lane in due_ranges(consumer, now - LATE_AFTER)
            )
            lateness = now - self._earliest_due_time(connection, consumer, now)
            hung = self._hung(connection, consumer, now)
            late += len(hung)
            backlogs.append(Backlog(consumer, name, waiting, late, lateness, hung))
        return backlogs

    def longest_wait(self, connection: sa.Connection) -> timedelta:
        """Return the time since the oldest request arrived."""
        oldest = sa.func.min(self._column.first_at).label("oldest")
        (row,) = read(connection, sa.select(oldest).where(self._is_queued))
        now = read_clock(connection)
        arrival: datetime = row["oldest"] or now
        return max(now - arrival, timedelta())

    def with_key(self, connection: sa.Connection, key: KeyValues) -> list[RequestRow]:
        """Return the requests that were stored with this key."""
        condition: sa.ColumnElement[bool] = self._column.message_key.is_not(None)
        for value in key.values():
            # Narrow the rows down by text that the key's JSON certainly contains.
            if isinstance(value, str | int | UUID):
                for part in re.findall("[0-9A-Za-z]+", str(value))[:_MAX_PARTS]:
                    condition &= self._column.key_columns.contains(part)
        rows = self._rows(connection, condition)
        return [_interpret(row) for row in rows if self._key_of(row) == key]

    def retrying(
        self, connection: sa.Connection, letters: Sequence[LetterRow]
    ) -> dict[int, RequestRow]:
        """Return the request that will repeat each letter's event, by the letter's id.

        It has the same key. If it has none, it has the letter's body, or such an item.
        """
        if not letters:
            return {}
        by_key: defaultdict[object, list[int]] = defaultdict(list)
        for letter in letters:
            if letter.key:
                by_key[letter.consumer, *letter.key.values()].append(letter.id)
        found: dict[int, RequestRow] = {}
        keyless: dict[int, RequestRow] = {}
        # The request that is due first comes last, and so replaces the others.
        for row in self._rows(connection, self._column.reason != WAITING)[::-1]:
            request = _interpret(row)
            if key := self._key_of(row):
                ids = by_key.get((request.consumer, *key.values()), ())
                found.update(dict.fromkeys(ids, request))
            else:
                keyless[row["id"]] = request
        if keyless:
            found = self._match_bodies(connection, letters, keyless) | found
        return found

    def holding(
        self, connection: sa.Connection, ids: Sequence[int]
    ) -> dict[int, list[HoldingRequest]]:
        """Return the requests that retry each letter's event, by the letter's id.

        A request that has had no attempt is a resend, which does not depend on them.
        """
        retried = self._rows(connection, self._column.reason != WAITING)
        matcher = RequestMatcher(self._letters, self._decoder)
        candidates = matcher.candidates(connection, ids, retried) if retried else []
        if not candidates:
            return {}
        requests = self._with_content(connection, candidates)
        return matcher.match(connection, ids, requests)

    def _with_content(
        self, connection: sa.Connection, ids: Sequence[int]
    ) -> Iterator[Row]:
        query = self._select((*_FIELDS, "body", "raw_headers")).where(self._is_queued)
        for page in pages(ids):
            yield from read(connection, query.where(self._column.id.in_(page)))

    def _match_bodies(
        self,
        connection: sa.Connection,
        letters: Sequence[LetterRow],
        requests: dict[int, RequestRow],
    ) -> dict[int, RequestRow]:
        by_body: defaultdict[tuple[str, bytes], list[int]] = defaultdict(list)
        for ids in pages([letter.id for letter in letters]):
            fields = ("id", "consumer", "body")
            for row in self._letters.select(connection, fields, ids):
                by_body[row["consumer"], sha256(row["body"]).digest()].append(row["id"])
        found: dict[int, RequestRow] = {}
        for stored in self._with_content(connection, list(requests)):
            for body in self._bodies(stored):
                held = by_body.get((stored["consumer"], sha256(body).digest()), ())
                found.update(dict.fromkeys(held, requests[stored["id"]]))
        return found

    def _bodies(self, row: Row) -> list[bytes]:
        """Return the bodies under which the events of a request can be stored."""
        bodies: list[bytes] = [row["body"]]
        if not self._decoder.runs_user_code:  # Its items are stored as the whole body.
            with suppress(Exception):  # The worker reports it.
                delivery = Delivery(row["body"], stored_headers(row))
                items = self._decoder.items_of(delivery)
                bodies += [item.delivery.body for item in items]
        return bodies

    def _key_of(self, row: Row) -> KeyValues | None:
        key = self._store.keys.stored_key(row)
        return key.columns() if key else None

    def _hung(
        self, connection: sa.Connection, consumer: str, now: datetime
    ) -> list[str]:
        """Name the events of each request whose lease has been renewed for too long."""
        (_, late), _ = due_ranges(consumer, now - LATE_AFTER)
        (_, last), _ = due_ranges(consumer, END_OF_TIME)
        identity = self._column.identity
        query = self._select(("id", "last_at")).where(identity > late, identity <= last)
        leases = read(connection, query)
        ids = [row["id"] for row in leases if now - row["last_at"] > OVERDUE_AFTER]
        matcher = RequestMatcher(self._letters, self._decoder)
        return list(map(matcher.describe, self._with_content(connection, ids)))

    def _earliest_due_time(
        self, connection: sa.Connection, consumer: str, now: datetime
    ) -> datetime:
        """Return `now` if no request is due."""
        identity = self._column.identity
        times = [now]
        for lane in due_ranges(consumer, now):
            query = sa.select(identity).where(identity.between(*lane))
            rows = read(connection, query.order_by(identity).limit(1))
            times += [due_at(*row.values()) for row in rows]
        return min(times)

    def _count(self, connection: sa.Connection, between: tuple[bytes, bytes]) -> int:
        query = sa.select(sa.func.count().label("rows"))
        query = query.where(self._column.identity.between(*between))
        count: int = read(connection, query)[0]["rows"]
        return count

    def _rows(
        self, connection: sa.Connection, condition: sa.ColumnElement[bool]
    ) -> list[dict[str, Any]]:
        query = self._select(_FIELDS).where(self._is_queued, condition)
        return read(connection, query.order_by(self._column.identity))

    def _select(self, fields: Iterable[str]) -> sa.Select[Any]:
        return sa.select(*(self._column[field].label(field) for field in fields))


def _interpret(row: Row) -> RequestRow:
    due = due_at(row["identity"])
    return RequestRow(row["consumer"], due, is_leased=row["reason"] == IN_FLIGHT)
