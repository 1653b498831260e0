"""The headers in which a retried message carries its counts to the next attempt."""

from ..decoding.delivery import Delivery

ATTEMPTS_HEADER = "x-inbox-attempts"
REASON_HEADER = "x-inbox-reason"
FAILURES_HEADER = "x-inbox-failures"
FIRST_FAILURE_HEADER = "x-inbox-first-failure"  # Unix time, in seconds
# The number of an attempt after which an outage left a count in advance in the table.
UNREVERTED_HEADER = "x-inbox-unreverted"


def attempts_of(delivery: Delivery) -> int:
    """Return the number of earlier attempts to process the message."""
    return read_counter(delivery, ATTEMPTS_HEADER) + delivery.lost


def failures_of(delivery: Delivery) -> int:
    """Return the number of earlier failures, unless a dead-letter table counts them."""
    return read_counter(delivery, FAILURES_HEADER) + delivery.lost


def read_counter(delivery: Delivery, header: str) -> int:
    """Return a counter that an earlier attempt stored in a header, or 0."""
    value = delivery.headers.get(header)
    return value if isinstance(value, int) else 0
