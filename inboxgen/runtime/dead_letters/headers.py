"""Converts a message's headers to and from the columns of its dead letter."""

import json
from base64 import b64decode, b64encode
from collections.abc import Mapping
from datetime import datetime
from decimal import Decimal
from typing import Any
from uuid import UUID

from ..decoding.envelope import Envelope, Headers, Origin
from ..decoding.kafka_records import RECORD_KEY_HEADER, TOMBSTONE_HEADER
from ..support.text import as_text
from .letter import Row

_ENVELOPE = "x-inbox-envelope"  # its name among the stored headers
# Prefixes of the headers that a worker or broker changes between deliveries.
_COUNTERS = (
    "x-inbox-",
    "x-delivery-count",
    "x-acquired-count",
    "x-death",
    "x-first-death-",
    "x-last-death-",
)
# The Kafka worker adds these, but they describe the producer's record.
_RECORD_HEADERS = (RECORD_KEY_HEADER, TOMBSTONE_HEADER)


def producer_headers(headers: Mapping[str, object]) -> dict[str, object]:
    """Return the headers that are the same in every delivery, sorted by name."""
    return {
        name: headers[name]
        for name in sorted(headers)
        if name in _RECORD_HEADERS or not name.startswith(_COUNTERS)
    }


def write_headers(headers: Mapping[str, object]) -> str:
    """Convert headers to JSON in which bytes and text remain distinct."""
    encoded = {name: _encode(value) for name, value in headers.items()}
    if isinstance(headers, Headers):
        name = _ENVELOPE
        while name in encoded:  # a producer can use any name
            name += "_"
        encoded[name] = {"envelope": _encode_envelope(headers.envelope)}
    return json.dumps(encoded)


def stored_headers(row: Row) -> dict[str, object]:
    """Return a dead letter's headers. Earlier releases stored bytes as text."""
    if row["raw_headers"] is None:
        return dict(json.loads(row["headers"]))
    return read_headers(row["raw_headers"], row["body"])


def read_headers(raw_headers: str, body: bytes) -> dict[str, object]:
    """Restore the headers that `write_headers` converted."""
    headers: dict[str, object] = {}
    envelope = None
    for name, value in json.loads(raw_headers).items():
        match value:
            case {"envelope": stored}:
                envelope = _decode_envelope(stored, body)
            case _:
                headers[name] = _decode(value)
    return headers if envelope is None else Headers(headers, envelope)


def changed_headers(row: Row, raw_headers: str) -> set[str]:
    """Return the names of the producer's headers that differ from the row's."""
    stored = producer_headers(json.loads(row["raw_headers"] or row["headers"]))
    received = producer_headers(json.loads(raw_headers))
    return {
        name for name in stored | received if stored.get(name) != received.get(name)
    }


def write_value(value: object) -> str:
    """Convert a header's value to JSON in which bytes and text remain distinct."""
    return json.dumps(_encode(value))


def _encode_envelope(envelope: Envelope) -> object:
    # The body has a column of its own, so only record whether it is null.
    body = None if envelope.body is None else b""
    return _encode(envelope._replace(body=body)._asdict())


def _decode_envelope(stored: object, body: bytes) -> Envelope:
    fields: Any = _decode(stored)
    return Envelope(
        body=None if fields["body"] is None else body,
        headers=tuple((name, value) for name, value in fields["headers"]),
        properties=fields["properties"],
        key=fields["key"],
        origin=Origin(*fields["origin"]),
        delivery_count=fields["delivery_count"],
        group=fields["group"],
    )


def _encode(value: Any) -> object:
    match value:
        case None | str() | int() | float():
            return value
        case bytes() | bytearray():
            return {"base64": b64encode(value).decode()}
        case datetime():
            return {"datetime": value.isoformat()}
        case Decimal():
            return {"decimal": str(value)}
        case UUID():
            return {"uuid": str(value)}
        case {**table}:
            return {"table": {as_text(name): _encode(table[name]) for name in table}}
        case [*items]:
            return [_encode(item) for item in items]
        case _:
            return str(value)


def _decode(value: Any) -> object:
    match value:
        case {"base64": encoded}:
            return b64decode(encoded)
        case {"datetime": text}:
            return datetime.fromisoformat(text)
        case {"decimal": text}:
            return Decimal(text)
        case {"uuid": text}:
            return UUID(text)
        case {"table": table}:
            return {name: _decode(table[name]) for name in table}
        case [*items]:
            return [_decode(item) for item in items]
        case _:
            return value
