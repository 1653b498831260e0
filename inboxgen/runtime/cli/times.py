"""Parses the arguments that are an age or a point in time."""

import re
from argparse import ArgumentTypeError
from datetime import UTC, datetime, timedelta

from ..support.queries import SECONDS_PER_DAY

_AGE = re.compile(r"(?P<count>[0-9]+)(?P<unit>[smhdw])")
_SECONDS_PER_UNIT = {
    "s": 1,
    "m": 60,
    "h": 3600,
    "d": SECONDS_PER_DAY,
    "w": 7 * SECONDS_PER_DAY,
}
_MAX_DAYS = 36_500  # keeps a cutoff within every database's range of timestamps


def parse_age(text: str) -> int:
    """Convert an age such as 5m to seconds."""
    match = _AGE.fullmatch(text)
    if not match:
        raise ArgumentTypeError(
            f"{text!r} is not a valid age. Use a form such as 90s, 5m, 12h or 7d."
        )
    seconds = int(match["count"]) * _SECONDS_PER_UNIT[match["unit"]]
    if seconds > _MAX_DAYS * SECONDS_PER_DAY:
        raise ArgumentTypeError(f"an age must be at most {_MAX_DAYS}d, got {text}")
    return seconds


def parse_time(text: str) -> datetime | timedelta:
    """Parse an age, or an ISO 8601 timestamp. Without an offset, that is in UTC."""
    if _AGE.fullmatch(text):
        return timedelta(seconds=parse_age(text))
    try:
        time = datetime.fromisoformat(text)
        return time.astimezone(UTC) if time.tzinfo else time.replace(tzinfo=UTC)
    except (ValueError, OverflowError):
        raise ArgumentTypeError(
            f"{text!r} is not a valid time. Use an age such as 90m, 12h or 7d, "
            "or a timestamp such as 2026-03-01T14:30."
        ) from None
