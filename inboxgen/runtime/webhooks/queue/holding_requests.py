"""Finds the stored requests that hold a dead letter's event, to end them with it.

Everything is compared here, because the database may ignore case.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from hashlib import sha256
from typing import Any, NamedTuple

import sqlalchemy as sa

from ...dead_letters.commands.letters import Letters, pages
from ...dead_letters.headers import stored_headers
from ...dead_letters.letter import Row
from ...dead_letters.status import IN_FLIGHT
from ...decoding.decoder import Decoder
from ...decoding.delivery import Delivery
from ...operations.status.state import HoldingRequest, KeyValues

_KEY_FIELDS = ("consumer", "message_key", "key_columns")
_LETTER_FIELDS = ("id", *_KEY_FIELDS, "raw_headers", "body")


class _Event(NamedTuple):
    key: KeyValues | None  # None if it is unknown
    delivery: Delivery
    is_alone: bool  # Its request certainly has no other event.


class RequestMatcher:
    """Compares the events of requests with dead letters."""

    def __init__(self, letters: Letters, decoder: Decoder[Any]) -> None:
        self._letters = letters
        self._store = letters.store
        self._decoder = decoder

    def candidates(
        self, connection: sa.Connection, ids: Sequence[int], requests: Iterable[Row]
    ) -> list[int]:
        """Return the ids of the requests that their keys do not rule out for `match`.

        `requests` need no content, so a caller can leave most bodies unread.
        """
        wanted: set[tuple[object, ...]] = set()
        # Only a body can show which of these consumers' requests hold their letters.
        without_key: set[str] = set()
        for page in pages(ids):
            for row in self._letters.select(connection, _KEY_FIELDS, page):
                key = self._store.keys.stored_key(row)
                if key and self._has_current_fields(row):
                    wanted.add((row["consumer"], *key.columns().values()))
                else:
                    without_key.add(row["consumer"])

        def is_candidate(request: Row) -> bool:
            consumer = request["consumer"]
            key = self._store.keys.stored_key(request)
            if key is None or consumer in without_key:
                return True
            return (consumer, *key.columns().values()) in wanted

        return [request["id"] for request in requests if is_candidate(request)]

    def match(
        self, connection: sa.Connection, ids: Sequence[int], requests: Iterable[Row]
    ) -> dict[int, list[HoldingRequest]]:
        """Return those of `requests` that hold each letter's event, by its id."""
        by_body: defaultdict[tuple[str, bytes], list[Row]] = defaultdict(list)
        for page in pages(ids):
            for row in self._letters.select(connection, _LETTER_FIELDS, page):
                digest = self._digest(row.pop("body"))
                by_body[row["consumer"], digest].append(row)
        found: defaultdict[int, list[HoldingRequest]] = defaultdict(list)
        for request in requests:
            for event in self._events(request):
                digest = self._digest(event.delivery.body)
                for letter in by_body.get((request["consumer"], digest), ()):
                    if holding := self._compare(request, event, letter):
                        found[letter["id"]].append(holding)
        return dict(found)

    def describe(self, request: Row) -> str:
        """Name a request by the key of its first event, or else by its row."""
        event = next(self._events(request))
        if event.key is None:
            return f"the request in row {request['id']}"
        key = " ".join(f"{name}={value}" for name, value in event.key.items())
        return key if event.is_alone else f"the request that begins with {key}"

    def _compare(self, request: Row, event: _Event, row: Row) -> HoldingRequest | None:
        key = self._store.keys.stored_key(row)
        if key and event.key == key.columns():
            is_idle = request["reason"] != IN_FLIGHT
            is_only = event.is_alone and not self._has_other_metadata(event, row)
            return HoldingRequest(request["identity"], is_removable=is_idle and is_only)
        if key and event.key and self._has_current_fields(row):
            return None
        return HoldingRequest(request["identity"], is_removable=False)

    def _has_current_fields(self, row: Row) -> bool:
        """Return whether a letter's key was stored with the fields that it has now."""
        keys = self._store.keys
        return not (keys.added_fields(row) or keys.removed_fields(row))

    def _has_other_metadata(self, event: _Event, row: Row) -> bool:
        store = self._store
        if store.header_reader is None:
            return False
        consumer = store.inbox.name_in_spec(row["consumer"])
        body, headers, _ = event.delivery
        letter = store.build(consumer, None, body, headers)
        return not row["raw_headers"] or store.header_reader.paths_differ(row, letter)

    def _events(self, request: Row) -> Iterator[_Event]:
        """Yield each form in which an event of the request can be stored."""
        whole = Delivery(request["body"], {})
        with suppress(Exception):  # The worker reports a damaged row.
            whole = Delivery(request["body"], stored_headers(request))
        if key := self._store.keys.stored_key(request):  # It has only one event.
            yield _Event(key.columns(), whole, is_alone=True)
        else:
            yield from self._decode(whole) or [_Event(None, whole, is_alone=False)]

    def _decode(self, whole: Delivery) -> list[_Event]:
        decoder = self._decoder
        if decoder.runs_user_code:  # Its items are stored as the whole body.
            return []
        events: list[_Event] = []
        with suppress(Exception):  # The worker reports it.
            items = decoder.items_of(whole)
            for item in items:
                key = None
                with suppress(Exception):
                    key = decoder.key_of(item).columns()
                events.append(_Event(key, item.delivery, is_alone=len(items) == 1))
        return events

    def _digest(self, body: bytes) -> bytes:
        return sha256(self._store.identities.without_counter(body)).digest()
