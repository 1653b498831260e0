"""Converts JetStream messages to deliveries and dead letters."""

from collections.abc import Mapping

from nats.aio.msg import Msg

from ...decoding.delivery import Delivery
from ...decoding.envelope import Envelope, Origin
from ...deliveries.counters import REASON_HEADER
from ...support.text import as_text, printable
from .headers import RawHeaders
from .settings import NatsSettings

_SHORT_TEXT_LENGTH = 100


def dead_letter_stream(stream: str, durable: str) -> str:
    """Return the name and subject of the stream for a consumer's dead letters."""
    return f"{stream}-{durable}-dead"


def read_message(message: Msg, settings: NatsSettings) -> Delivery:
    """Convert a message to a delivery."""
    metadata = message.metadata
    received = RawHeaders.of(message.headers)
    headers: dict[str, object] = dict(received)
    if message_id := headers.pop("Nats-Msg-Id", None):
        headers["message_id"] = message_id
    if "stream_sequence" in settings.key_fields:
        headers |= _position(message, settings)
    elif _repeats(received) and headers.pop("message_id", None):
        # As the key, it would make every occurrence but the first a duplicate.
        settings.log_once.warning(
            "the message_id of a repeating schedule is ignored, because each of its "
            "messages has the same one. Use `key: nats` for such messages."
        )
    if settings.has_cloudevents:
        headers["content_type"] = received.get(
            "Content-Type", received.get("content-type")
        )
    envelope = Envelope(
        body=message.data,
        headers=tuple(
            (as_text(name), _text_or_bytes(value)) for name, value in received.pairs
        ),
        properties={
            "subject": message.subject,
            "stream": metadata.stream,
            "stream_sequence": metadata.sequence.stream,
        },
        origin=Origin(
            message.subject,
            position=metadata.sequence.stream,
            timestamp=metadata.timestamp,
        ),
        delivery_count=metadata.num_delivered,
    )
    return Delivery.of(envelope, headers, metadata.num_delivered - 1)


def copy_headers(
    message: Msg, details: Mapping[str, object], settings: NatsSettings
) -> RawHeaders:
    """Return the headers of a dead letter: the message's, its origin and `details`."""
    received = RawHeaders.of(message.headers)
    added = {**details, **_origin(message)}
    if message_id := received.get("Nats-Msg-Id"):
        added["message_id"] = message_id
    if "stream_sequence" in settings.key_fields:
        added |= _position(message, settings)
    kept = [
        (_inert_name(name), value)
        for name, value in received.pairs
        if as_text(name) not in added
    ]
    return RawHeaders(kept + _encode(added))


def pointer_headers(message: Msg, details: Mapping[str, object]) -> RawHeaders:
    """Return the headers of a dead letter that only says where the message is.

    It has no id, so that replaying it cannot mark the original as processed.
    """
    return RawHeaders(
        _encode({**details, **_origin(message), "x-inbox-pointer": "true"})
    )


def shortened(details: Mapping[str, object]) -> dict[str, object]:
    """Reduce a decision's headers to the beginning of the reason."""
    return {REASON_HEADER: printable(details[REASON_HEADER], _SHORT_TEXT_LENGTH)}


def _repeats(headers: RawHeaders) -> bool:
    """Return whether a schedule has produced this message, and will produce more."""
    return headers.get("Nats-Schedule-Next", "purge") != "purge"


def _origin(message: Msg) -> dict[str, object]:
    return {
        "x-inbox-subject": message.subject,
        "x-inbox-stream": message.metadata.stream,
        "x-inbox-sequence": message.metadata.sequence.stream,
    }


def _inert_name(name: bytes) -> bytes:
    """Rename a header that would make the server reject, drop or expire a copy."""
    return b"x-inbox-" + name.lower() if name.lower().startswith(b"nats-") else name


def _encode(headers: Mapping[str, object]) -> list[tuple[bytes, bytes]]:
    return [(name.encode(), str(value).encode()) for name, value in headers.items()]


def _text_or_bytes(value: bytes) -> str | bytes:
    try:
        return value.decode()
    except UnicodeDecodeError:
        return value


def _position(message: Msg, settings: NatsSettings) -> dict[str, object]:
    """Return the position for the key: the original one for a replayed dead letter."""
    metadata = message.metadata
    position: dict[str, object] = {
        "stream": metadata.stream,
        "stream_sequence": metadata.sequence.stream,
    }
    if "stored_at" in settings.key_fields:
        position["stored_at"] = int(metadata.timestamp.timestamp() * 10**6)
    headers = message.headers or {}
    stream = headers.get("stream", "")
    sources = (stream, dead_letter_stream(stream, metadata.consumer))
    if metadata.stream in sources and REASON_HEADER in headers:
        return {name: headers.get(name, value) for name, value in position.items()}
    return position
