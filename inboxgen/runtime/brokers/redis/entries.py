"""Converts the entries of a Redis stream to deliveries and dead letters."""

import json
from datetime import UTC, datetime
from typing import NamedTuple

from ...decoding.delivery import Delivery
from ...decoding.envelope import Envelope, Origin
from ...support.text import as_text
from .faststream_envelope import unwrap
from .settings import RedisSettings

_DATA = b"__data__"  # the body, which FastStream's producers combine with their headers
_REASON = b"x-inbox-reason"
# The fields next to `data` that are not meant as content, apart from the key's.
_METADATA_FIELDS = ("data", "x-inbox-reason", "x-inbox-stream", "x-inbox-entry-id")
# A producer can choose ids, such as 1-0, that are not times. These are 2017 to 2096.
_PLAUSIBLE_MILLISECONDS = range(1_500_000_000_000, 4_000_000_000_000)


class Entry(NamedTuple):
    """An entry as Redis returns it."""

    id: bytes
    items: list[bytes]  # names and values alternate

    @property
    def fields(self) -> list[tuple[bytes, bytes]]:
        """The names with their values. A name can repeat."""
        return list(zip(self.items[::2], self.items[1::2], strict=True))


class Converter:
    """Converts the entries that one consumer group reads."""

    def __init__(self, stream: str, group: str, settings: RedisSettings) -> None:
        self._stream = stream
        self._group = group
        self._settings = settings
        self._counter_headers = settings.deliveries.counter_headers
        self._is_keyed_by_entry = settings.is_keyed_by_entry
        self._expected_fields = {*_METADATA_FIELDS, *settings.key_fields}

    def read(self, entry: Entry, failures: int, delivery_count: int) -> Delivery:
        """Convert an entry. One that cannot be parsed gets an undecodable body."""
        body, embedded = self._read_body(entry)
        fields = [
            (as_text(name), value) for name, value in entry.fields if name != _DATA
        ]
        # The entry's fields win, because a forwarded envelope has its old headers.
        headers = embedded | {name: as_text(value) for name, value in fields}
        for name in self._counter_headers:
            # This worker never writes counters to an entry, so any were forwarded.
            headers.pop(name, None)
        if self._is_keyed_by_entry:
            stream, entry_id = self._position(entry)
            position = {"stream": as_text(stream), "entry_id": as_text(entry_id)}
            headers.update(position)
        else:
            position = {"stream": self._stream, "entry_id": entry.id.decode()}
        if self._settings.has_cloudevents:
            headers["content_type"] = embedded.get("content-type")
        origin = Origin(
            self._stream, position=entry.id.decode(), timestamp=_added_at(entry)
        )
        envelope = Envelope(
            body,
            (*embedded.items(), *fields),
            properties=position,
            origin=origin,
            delivery_count=delivery_count,
        )
        return Delivery.of(envelope, headers, failures)

    def dead_letter_fields(self, entry: Entry, reason: str) -> list[bytes]:
        """Return the names and values of an entry's dead letter, alternating."""
        added = {_REASON: reason.encode()}
        if self._is_keyed_by_entry:
            stream, entry_id = self._position(entry)
            added |= {b"x-inbox-stream": stream, b"x-inbox-entry-id": entry_id}
        kept = [(name, value) for name, value in entry.fields if name not in added]
        return [item for field in (*kept, *added.items()) for item in field]

    def _read_body(self, entry: Entry) -> tuple[bytes, dict[str, object]]:
        """Return the body, and any headers that FastStream has stored with it."""
        fields = dict(entry.fields)
        try:
            if _DATA in fields:
                return unwrap(fields[_DATA])
            content = {name.decode(): value.decode() for name, value in fields.items()}
            if self._settings.unwraps_data_field and "data" in content:
                if content.keys() - self._expected_fields:
                    self._warn_of_hidden_fields()
                return fields[b"data"], {}
            return json.dumps(content).encode(), {}
        except (TypeError, ValueError) as error:
            # The error's text may quote the entry.
            self._settings.log.error(
                "cannot parse entry %s: %s", entry.id.decode(), type(error).__name__
            )
            # A Python literal is invalid JSON, and keeps each byte for the dead letter.
            return repr(fields).encode(), {}

    def _warn_of_hidden_fields(self) -> None:
        self._settings.log_once.warning(
            "an entry's field `data` is its body, so its other fields are only "
            "headers. To get all fields as the body, add `producer` to the spec."
        )

    def _position(self, entry: Entry) -> tuple[bytes, bytes]:
        """Return the stream and entry id: the originals for a replayed dead letter."""
        fields = dict(entry.fields)
        # Dead letters written by earlier releases have only the unprefixed fields.
        stream = fields.get(b"x-inbox-stream", fields.get(b"stream", b""))
        entry_id = fields.get(b"x-inbox-entry-id", fields.get(b"entry_id", entry.id))
        sources = (as_text(stream), dead_letter_stream(as_text(stream), self._group))
        if self._stream in sources and _REASON in fields:
            return stream, entry_id
        return self._stream.encode(), entry.id


def dead_letter_stream(stream: str, group: str) -> str:
    """Return the name of the stream for a group's dead letters."""
    return f"{stream}:{group}:dead"


def _added_at(entry: Entry) -> datetime | None:
    milliseconds = int(entry.id.partition(b"-")[0])
    if milliseconds not in _PLAUSIBLE_MILLISECONDS:
        return None
    return datetime.fromtimestamp(milliseconds / 1000, UTC)
