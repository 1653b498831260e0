"""Converts the values that a driver returns. An invalid one raises ValueError."""

from datetime import UTC, datetime
from decimal import Decimal
from typing import Any
from uuid import UUID

# An earlier time is a placeholder, or a number that is not a Unix time.
_EARLIEST_TIME = datetime(2000, 1, 1, tzinfo=UTC)
_MAX_UNIX_SECONDS = 10**11


def to_string(value: object) -> str:
    """Convert a value to text. Raises ValueError if its spelling is ambiguous."""
    if (binary := _as_binary(value)) is not None:
        return binary.decode()
    if isinstance(value, str | int | Decimal | UUID):
        return str(value)
    raise ValueError(f"expected text, got {type(value).__name__}")


def to_uuid(value: object) -> UUID:
    """Convert 16 bytes, or any spelling of a UUID."""
    binary = _as_binary(value)
    if binary is not None and len(binary) == 16:
        return UUID(bytes=binary)
    return UUID(to_string(value).strip().lower())


def to_int(value: object) -> int:
    """Convert a whole number, or its digits."""
    return int(to_string(value))


def to_bytes(value: object) -> bytes:
    """Convert the value of a binary column."""
    binary = _as_binary(value)
    if binary is None:
        raise ValueError(f"expected a binary value, got {type(value).__name__}")
    return binary


def to_time(value: object) -> datetime | None:
    """Convert a timestamp, ISO 8601 string or Unix time to UTC, or return None."""
    try:
        if isinstance(value, int | float | Decimal):
            seconds = int(value)
            while seconds > _MAX_UNIX_SECONDS:  # milli-, micro- or nanoseconds
                seconds //= 1000
            value = datetime.fromtimestamp(seconds, UTC)
        time = (
            value if isinstance(value, datetime) else datetime.fromisoformat(str(value))
        )
        time = time.astimezone(UTC) if time.tzinfo else time.replace(tzinfo=UTC)
    except (ValueError, OverflowError, OSError):
        return None
    return time if time >= _EARLIEST_TIME else None


def _as_binary(value: Any) -> bytes | None:
    return bytes(value) if type(value) in (bytes, bytearray, memoryview) else None
