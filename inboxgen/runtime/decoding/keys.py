"""Reads the values of a message's key."""

from collections.abc import Callable
from contextlib import suppress
from decimal import Decimal
from uuid import UUID

from ..support.text import error_text
from .errors import Undecodable
from .field_types import as_uuid
from .items import Item
from .values import Value, text_if_utf8

key_uuid = as_uuid
_MAX_DECIMAL_PLACES = 400  # More than any double has.
_FIRST_AMBIGUOUS_DOUBLE = 2**53  # 2**53 + 1 is rounded to it.
# The property comes first, because it is what the markers of such messages hold.
_TWO_IDS = (
    "the property message_id and the header message_id differ. If the producer sets "
    "the property, add `producer: {key: {message_id: property.message_id}}` to the "
    "spec, run `inboxgen new SPEC --accept-key-paths`, and replay this message. Choose "
    "header.message_id only if a client invents the property, and each event has its "
    "own header. A copy of an event that was applied earlier is then applied again"
)


def sent_headers(item: Item) -> Value:
    """Return the headers and properties, in which a key without paths is found."""
    headers = item.delivery.headers.items()
    return Value({name: raw for name, raw in headers if raw is not None}, "")


def reject_two_ids(item: Item, convert: Callable[[Value], object]) -> None:
    """Raise Undecodable if the property `message_id` and that header give two keys.

    Some AMQP clients invent the property for each send, so either can be the real id.
    """
    envelope = item.delivery.envelope
    in_property = text_if_utf8(envelope.properties.get("message_id"))
    in_header = text_if_utf8(dict(envelope.headers).get("message_id"))
    if not in_property or in_header in (None, "", in_property):
        return
    with suppress(Undecodable):  # An id that is not a valid key differs too.
        if convert(Value(in_property, "")) == convert(Value(in_header, "")):
            return
    raise Undecodable(_TWO_IDS)


def invalid_key(error: Exception, hint: str = "") -> Undecodable:
    """Explain why a key cannot be read or built. `hint` says where it was sought."""
    text = f"invalid message key: {error_text(error)}"
    if isinstance(error, Undecodable):  # It has the path of the invalid value.
        error.args = (text + hint,)
        return error
    return Undecodable(text)


def key_string(value: Value) -> str:
    """Read a string, which the producer may send as a number or a UUID."""
    if isinstance(value.raw, Decimal):  # Not a float, which may have been rounded.
        return value.convert("string", (Decimal,), _fraction_text)
    # Encoding rejects a lone surrogate, which JSON allows but no database stores.
    return value.convert(
        "string", (str, int, UUID), lambda raw: str(raw).encode().decode()
    )


def _fraction_text(number: Decimal) -> str:
    """Return a fraction in one spelling: no exponent, and no trailing zeros."""
    exponent = number.as_tuple().exponent
    # A large id that was rounded to 1.2345e18 could equal another message's id.
    if exponent not in range(-_MAX_DECIMAL_PLACES, 0):
        raise ValueError("not a fraction")
    if number.copy_abs() >= _FIRST_AMBIGUOUS_DOUBLE:
        raise ValueError("possibly rounded")
    return f"{number:f}".rstrip("0").removesuffix(".") if number else "0"


def key_integer(value: Value) -> int:
    """Read an integer, or its text."""
    return value.convert("integer", (int, str), int)


def key_bytes(value: Value) -> bytes:
    """Read binary data."""
    return value.convert("byte string", (bytes,), bytes)


def key_bytes_or_text(value: Value) -> bytes:
    """Read binary data at a path, which gives text if the data is valid UTF-8."""
    return value.raw.encode() if isinstance(value.raw, str) else key_bytes(value)
