"""Reads the rows of the dead-letter table."""

from collections.abc import Callable, Collection, Iterator, Sequence
from itertools import pairwise
from typing import Any, NamedTuple

import sqlalchemy as sa

from ...decoding.delivery import Delivery
from ...operations.status.state import LetterRow
from ...support.queries import read, skip_uncommitted
from ..headers import stored_headers
from ..letter import Row, has_body
from ..request_identities import consumer_range, is_request
from ..shared_bodies import read_shared_body
from ..status import (
    HANDLER_FAILED,
    IN_FLIGHT,
    OLD_RECORD_ERROR,
    RETRYING,
    UNDECODABLE_ERROR,
    WORKER_CRASHED,
)
from ..store import DeadLetters

ROWS_PER_QUERY = 100  # Well within every database's limit on parameters.
_LARGE_FIELDS = ("body", "headers", "raw_headers", "error")


class Fingerprints(NamedTuple):
    """The consumers that compare content, and how they read it from a delivery."""

    consumers: Collection[str]  # by stored name
    read: Callable[[str, Delivery], str | None]


class Letters:
    """The dead letters of an inbox. `max_failures` is that of the spec.

    With `has_worker`, they exclude the webhook requests that `run` will take. Any other
    request counts as a failed message, because only an operator can finish it.
    """

    def __init__(
        self,
        store: DeadLetters[Any],
        *,
        max_failures: int,
        is_retried: bool = True,
        has_worker: bool = False,
        fingerprints: Fingerprints | None = None,
    ) -> None:
        self.store = store
        self.is_listed = store.is_message
        if has_worker:
            self.is_listed &= _is_outside_queues(store)
        self._max_failures = max_failures
        self._is_retried = is_retried
        self._fingerprints = fingerprints

    def select(
        self,
        connection: sa.Connection,
        fields: Sequence[str],
        ids: Sequence[int] | None = None,
    ) -> list[dict[str, Any]]:
        """Read `fields` from the dead letters with these ids, or from all of them."""
        column = self.store.column
        labeled = (
            column[field].label(field) for field in sorted({"identity", *fields})
        )
        query = sa.select(*labeled).where(self.is_listed).order_by(column.id)
        if ids is not None:
            query = query.where(column.id.in_(ids))
        rows = read(connection, skip_uncommitted(query, self.store.table))
        for row in rows:
            if row.get("body") == b"":
                row["body"] = read_shared_body(connection, self.store, row["identity"])
        return [{field: row[field] for field in fields} for row in rows]

    def read(
        self, connection: sa.Connection, ids: Sequence[int] | None = None
    ) -> list[LetterRow]:
        """Return the dead letters with these ids, or all of them, without content."""
        fields = sorted(set(self.store.column.keys()).difference(_LARGE_FIELDS))
        return [self._interpret(row) for row in self.select(connection, fields, ids)]

    def compute_fingerprints(
        self, connection: sa.Connection, ids: Sequence[int]
    ) -> dict[int, str | None]:
        """Decode these dead letters again, and return their fingerprints by id."""
        if self._fingerprints is None:
            return {}
        computed: dict[int, str | None] = {}
        fields = self.store.column.keys()
        for start in range(0, len(ids), ROWS_PER_QUERY):
            rows = self.select(connection, fields, ids[start : start + ROWS_PER_QUERY])
            for row in filter(has_body, rows):
                delivery = Delivery(row["body"], stored_headers(row))
                computed[row["id"]] = self._fingerprints.read(row["consumer"], delivery)
        return computed

    def _interpret(self, row: Row) -> LetterRow:
        key = self.store.keys.stored_key(row)
        comparing = self._fingerprints.consumers if self._fingerprints else ()
        error_class = row["error_class"] or ""
        has_failed = row["reason"] in (HANDLER_FAILED, RETRYING)
        return LetterRow(
            key=key.columns() if key else None,
            id=row["id"],
            consumer=row["consumer"],
            state=row["state"],
            reason=row["reason"],
            attempts=row["attempts"],
            retries=row["retries"],
            first_at=row["first_at"],
            error_class=row["error_class"],
            fingerprint=row["fingerprint"],
            removed_fields=self.store.keys.removed_fields(row),
            added_fields=self.store.keys.added_fields(row),
            has_placeholder=self.store.keys.has_placeholder(row),
            has_consumer=row["consumer"] in self.store.stored_names.values(),
            compares_content=row["consumer"] in comparing,
            may_have_crashed=row["reason"] in (IN_FLIGHT, WORKER_CRASHED),
            keeps_retrying=(row["retries"] or 0) >= self._max_failures,
            is_abandoned=has_failed and not self._is_retried,
            is_request=is_request(row["identity"]),
            was_undecodable=error_class.endswith(UNDECODABLE_ERROR),
            was_too_old=error_class.endswith(OLD_RECORD_ERROR),
        )


def pages(ids: Sequence[int]) -> Iterator[Sequence[int]]:
    """Split ids into lists that fit into one statement."""
    for start in range(0, len(ids), ROWS_PER_QUERY):
        yield ids[start : start + ROWS_PER_QUERY]


def _is_outside_queues(store: DeadLetters[Any]) -> sa.ColumnElement[bool]:
    """Match the gaps between the consumers' queues, so that the index skips those."""
    identity = store.column.identity
    queues = sorted(map(consumer_range, store.stored_names.values()))
    gaps = [
        (identity > end) & (identity < start)
        for (_, end), (start, _) in pairwise(queues)
    ]
    return sa.or_(identity < queues[0][0], *gaps, identity > queues[-1][1])
