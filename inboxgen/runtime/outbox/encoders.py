"""Validates the fields of a message, and converts them to what the decoder reads.

Each encoder takes a value and its path, and raises TypeError or ValueError. An error
names the path but never the value, because errors are logged.
"""

import keyword
import math
from base64 import b64encode
from collections.abc import Callable, Mapping, Sequence
from datetime import date, datetime
from decimal import Context, Decimal, Inexact, InvalidOperation
from typing import cast
from uuid import UUID

Encoder = Callable[[object, str], object]


def message(
    message_class: type, fields: Mapping[str, Encoder]
) -> Callable[[object, str], dict[str, object]]:
    """Return the encoder of a message. `fields` has the names in the body."""

    def encode(value: object, path: str) -> dict[str, object]:
        if not isinstance(value, message_class):
            raise wrong_type(value, path, message_class.__name__)
        body: dict[str, object] = {}
        for name, encode_field in fields.items():
            attribute = attribute_of(name)
            body[name] = encode_field(getattr(value, attribute), f"{path}.{attribute}")
        return body

    return encode


def attribute_of(name: str) -> str:
    """Return the attribute for a name in the spec."""
    return f"{name}_" if keyword.iskeyword(name) else name


def from_key(value: object, path: str) -> str:
    """Encode the value that orders messages."""
    if isinstance(value, UUID):
        return str(value)
    if isinstance(value, int) and not isinstance(value, bool):
        return str(int(value))
    if isinstance(value, str):
        return from_string(value, path)
    raise wrong_type(value, path, "str, int or UUID")


def optional(encode: Encoder) -> Encoder:
    """Return an encoder that also accepts None."""
    return lambda value, path: None if value is None else encode(value, path)


def list_of(encode_item: Encoder) -> Encoder:
    """Return the encoder of a list."""

    def encode(value: object, path: str) -> list[object]:
        if not isinstance(value, (list, tuple)):
            raise wrong_type(value, path, "list")
        items = enumerate(cast("Sequence[object]", value))
        return [encode_item(item, f"{path}[{index}]") for index, item in items]

    return encode


def sized_decimal(precision: int, scale: int) -> Encoder:
    """Return the encoder of a number that DECIMAL(precision, scale) does not round."""
    column = Context(prec=precision, traps=[Inexact, InvalidOperation])
    last_place = Decimal(f"1e-{scale}")

    def encode(value: object, path: str) -> str:
        text = from_decimal(value, path)
        try:
            column.quantize(Decimal(text), last_place)
        except ArithmeticError:
            raise ValueError(
                f"{path} does not fit in decimal({precision}, {scale}). "
                "Round it, or declare a wider type."
            ) from None
        return text

    return encode


def from_decimal(value: object, path: str) -> str:
    """Encode an exact number as a string, which no JSON parser rounds."""
    if isinstance(value, bool) or not isinstance(value, (Decimal, int)):
        raise wrong_type(value, path, "Decimal")
    number = Decimal(value)
    if not number.is_finite():
        raise _not_finite(path)
    return str(number)


def from_string(value: object, path: str) -> str:
    """Encode a string. A member of a string enum becomes its value."""
    if not isinstance(value, str):
        raise wrong_type(value, path, "str")
    try:
        return value.encode().decode()
    except UnicodeEncodeError:
        raise ValueError(f"{path} is not valid Unicode: it has a surrogate") from None


def from_uuid(value: object, path: str) -> str:
    """Encode a UUID."""
    if not isinstance(value, UUID):
        raise wrong_type(value, path, "UUID")
    return str(value)


def from_int(value: object, path: str) -> int:
    """Encode a signed integer of 32 bits."""
    return _sized_int(value, path, bits=32, wider_type="bigint")


def from_bigint(value: object, path: str) -> int:
    """Encode a signed integer of 64 bits."""
    return _sized_int(value, path, bits=64, wider_type="decimal")


def _sized_int(value: object, path: str, *, bits: int, wider_type: str) -> int:
    if isinstance(value, bool) or not isinstance(value, int):
        raise wrong_type(value, path, "int")
    limit = 1 << (bits - 1)
    if not -limit <= value < limit:
        raise ValueError(
            f"{path} does not fit in {bits} bits. Declare it as {wider_type}."
        )
    return int(value)


def from_float(value: object, path: str) -> float:
    """Encode a finite floating-point number."""
    if isinstance(value, bool) or not isinstance(value, (float, int)):
        raise wrong_type(value, path, "float")
    try:
        number = float(value)
    except OverflowError:
        raise ValueError(f"{path} does not fit in a float") from None
    if not math.isfinite(number):
        raise _not_finite(path)
    return number


def from_bool(value: object, path: str) -> bool:
    """Encode a boolean."""
    if not isinstance(value, bool):
        raise wrong_type(value, path, "bool")
    return value


def from_date(value: object, path: str) -> str:
    """Encode a date in ISO 8601."""
    if isinstance(value, datetime) or not isinstance(value, date):
        raise wrong_type(value, path, "date")
    return value.isoformat()


def from_datetime(value: object, path: str) -> str:
    """Encode a timestamp in ISO 8601, with its offset if it has one."""
    if not isinstance(value, datetime):
        raise wrong_type(value, path, "datetime")
    return value.isoformat()


def from_bytes(value: object, path: str) -> str:
    """Encode binary data in base64."""
    if not isinstance(value, (bytes, bytearray)):
        raise wrong_type(value, path, "bytes")
    return b64encode(value).decode()


def from_json(value: object, path: str) -> object:
    """Encode any JSON value except null."""
    if value is None:
        raise TypeError(f"{path} is None. To allow that, declare it as `json?`.")
    try:
        return _json_value(value, f"a value in {path}", f"a key in {path}")
    except RecursionError:
        raise ValueError(f"{path} is nested too deeply, or contains itself") from None


def _json_value(value: object, path: str, key_path: str) -> object:
    if value is None or isinstance(value, int):
        return value
    if isinstance(value, str):
        return from_string(value, path)
    if isinstance(value, float):
        return from_float(value, path)
    if isinstance(value, Decimal):  # The decoder can read fractions as this type.
        return Decimal(from_decimal(value, path))
    if isinstance(value, (list, tuple)):
        items = cast("Sequence[object]", value)
        return [_json_value(item, path, key_path) for item in items]
    if isinstance(value, Mapping):
        return {
            from_string(key, key_path): _json_value(item, path, key_path)
            for key, item in cast("Mapping[object, object]", value).items()
        }
    raise wrong_type(value, path, "dict, list, str, int, float, Decimal or bool")


def wrong_type(value: object, path: str, expected: str) -> TypeError:
    """Build the error for a value that is not of the expected type."""
    return TypeError(f"{path} must be of type {expected}, got {type(value).__name__}")


def _not_finite(path: str) -> ValueError:
    return ValueError(f"{path} must be a finite number")
