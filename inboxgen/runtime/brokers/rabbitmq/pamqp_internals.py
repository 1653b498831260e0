"""Reads and writes the valid AMQP values that pamqp, aio-pika's codec, cannot handle.

pamqp fails on a short string that is not UTF-8, and on a timestamp in microseconds.
That closes the connection before the message can be settled, so it blocks its queue.
"""

import struct
from functools import partial
from typing import Any, cast

from pamqp import decode, encode
from pamqp.commands import Basic

from ..client_names import require_client_names
from .amqp import PROPERTIES, Content

_ATTRIBUTES = {name: name for name in PROPERTIES} | {"type": "message_type"}
_LENGTH_SIZE = 4
_TIMESTAMP_SIZE = 8


class _Properties(Basic.Properties):
    """Properties that can encode everything that the decoders below return."""

    def encode_property(self, name: str, value: Any) -> bytes:
        if name == "headers":
            return _encode_table(value)
        if name == "timestamp" and isinstance(value, int):
            return value.to_bytes(_TIMESTAMP_SIZE)
        if isinstance(value, bytes):
            return _encode_short_string(value)
        return super().encode_property(name, value)


def install_decoders() -> None:
    """Extend pamqp's decoders for the whole process. It has no per-connection hook.

    The values that pamqp can already decode are not affected.
    """
    _require_codec()
    module: Any = decode
    module.METHODS.update(
        shortstr=_decode_short_string, timestamp=_decode_timestamp, table=_decode_table
    )
    module.TABLE_MAPPING.update({b"T": _decode_timestamp, b"F": _decode_table})


def content_of(body: bytes, properties: Any) -> Content:
    """Convert a received message."""
    values = {
        name: value
        for name, attribute in _ATTRIBUTES.items()
        if (value := getattr(properties, attribute)) is not None
    }
    return Content(body, properties.headers or {}, values)


def properties_of(content: Content) -> Basic.Properties:
    """Convert the properties and headers of a message to publish."""
    values = {_ATTRIBUTES[name]: value for name, value in content.properties.items()}
    return _Properties(headers=content.headers, **values)


def can_encode(number: int) -> bool:
    """Return False for -128 to -1 with pamqp 3, which aio-pika 9 requires."""
    try:
        encode.encode_table_value(number)
    except struct.error:
        return False
    return True


def _require_codec() -> None:
    """Raise Unusable unless pamqp has what this module replaces and calls."""
    require = partial(
        require_client_names, library="pamqp", purpose="read and copy every message"
    )
    require(decode, "METHODS", "TABLE_MAPPING")
    require(decode, "short_str", "timestamp", "embedded_value")
    require(encode, "encode_table_value")
    require(Basic.Properties, "encode_property")


def _decode_short_string(data: bytes) -> tuple[int, str | bytes]:
    try:
        return decode.short_str(data)
    except UnicodeDecodeError:
        end = 1 + data[0]
        return end, data[1:end]


def _decode_timestamp(data: bytes) -> tuple[int, object]:
    try:
        return decode.timestamp(data)
    except (ValueError, OverflowError, OSError):
        return _TIMESTAMP_SIZE, int.from_bytes(data[:_TIMESTAMP_SIZE])


def _decode_table(data: bytes) -> tuple[int, dict[str | bytes, object]]:
    table: dict[str | bytes, object] = {}
    offset = _LENGTH_SIZE
    end = offset + int.from_bytes(data[:offset])
    while offset < end:
        name_size, name = _decode_short_string(data[offset:])
        offset += name_size
        value_size, table[name] = decode.embedded_value(data[offset:])
        offset += value_size
    return end, table


def _encode_short_string(value: str | bytes) -> bytes:
    data = value.encode() if isinstance(value, str) else value
    return bytes([len(data)]) + data


def _encode_table(table: dict[str | bytes, object]) -> bytes:
    fields = [
        _encode_short_string(name) + _encode_value(value)
        for name, value in table.items()
    ]
    return _with_length(b"".join(fields))


def _encode_value(value: Any) -> bytes:
    if isinstance(value, bytes):  # a long string that is not UTF-8
        return b"S" + _with_length(value)
    if isinstance(value, float):  # pamqp would round it to single precision
        return b"d" + struct.pack(">d", value)
    if isinstance(value, int) and not can_encode(value):
        return b"b" + struct.pack(">b", value)
    if isinstance(value, dict):
        return b"F" + _encode_table(cast("dict[str | bytes, object]", value))
    if isinstance(value, list):
        items = map(_encode_value, cast("list[object]", value))
        return b"A" + _with_length(b"".join(items))
    return encode.encode_table_value(value)


def _with_length(data: bytes) -> bytes:
    return len(data).to_bytes(_LENGTH_SIZE) + data
