"""The `identity` of a webhook request that waits for a worker.

With `broker.worker`, the dead-letter table is also the queue of these requests. Their
identities are not hashes, but make the table's unique index the queue's order:

    b"request:" | the consumer's hash, and the lane | when it is due | a random token

Each part has 8 bytes. The due requests of a lane are therefore one range of the index,
however many dead letters and postponed requests there are. This is a stored format.

Leased requests have the first lane. So when a killed worker's leases expire, its
requests resume ahead of any backlog.
"""

from datetime import UTC, datetime, timedelta
from hashlib import sha256
from secrets import token_bytes

_PART = 8
_PREFIX = b"request:"
_LEASED_LANE = b"\x00"
_WAITING_LANE = b"\x01"
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_MICROSECOND = timedelta(microseconds=1)

END_OF_TIME = datetime.max.replace(tzinfo=UTC)  # Every request is due by then.
# The lowest and the highest identity of a request.
ALL_REQUESTS = (_PREFIX + b"\x00" * 3 * _PART, _PREFIX + b"\xff" * 3 * _PART)


def new_identity(consumer: str, due: datetime) -> bytes:
    """Return the identity of a new request. `consumer` is the stored name."""
    lane = _consumer_prefix(consumer) + _WAITING_LANE
    return lane + _encode(due) + token_bytes(_PART)


def rescheduled(identity: bytes, due: datetime) -> bytes:
    """Return the identity that makes the same request due at another time."""
    return identity[: 2 * _PART] + _encode(due) + token_of(identity)


def in_lane(identity: bytes, *, is_leased: bool) -> bytes:
    """Return the same request's identity in the leased or the waiting lane."""
    lane = _LEASED_LANE if is_leased else _WAITING_LANE
    return identity[: 2 * _PART - 1] + lane + identity[2 * _PART :]


def due_ranges(consumer: str, until: datetime) -> list[tuple[bytes, bytes]]:
    """Return each lane's lowest and highest identity that is due by then, in order."""
    prefix = _consumer_prefix(consumer)
    return [
        (lane + b"\x00" * 2 * _PART, lane + _encode(until) + b"\xff" * _PART)
        for lane in (prefix + _LEASED_LANE, prefix + _WAITING_LANE)
    ]


def waiting_range(
    consumer: str, since: datetime, until: datetime
) -> tuple[bytes, bytes]:
    """Return the lowest and highest identity without a lease that is due meanwhile."""
    lane = _consumer_prefix(consumer) + _WAITING_LANE
    return (
        lane + _encode(since) + b"\x00" * _PART,
        lane + _encode(until) + b"\xff" * _PART,
    )


def consumer_range(consumer: str) -> tuple[bytes, bytes]:
    """Return the lowest and highest identity of all of a consumer's requests."""
    (first, _), (_, last) = due_ranges(consumer, END_OF_TIME)
    return first, last


def is_request(identity: bytes) -> bool:
    """Return whether the row with this identity is in the queue."""
    return identity.startswith(_PREFIX)


def due_at(identity: bytes) -> datetime:
    """Return when a worker may take the request."""
    microseconds = int.from_bytes(identity[2 * _PART : 3 * _PART], "big")
    return _EPOCH + microseconds * _MICROSECOND


def token_of(identity: bytes) -> bytes:
    """Return the part that identifies a request for as long as it is stored."""
    return identity[3 * _PART :]


def _consumer_prefix(consumer: str) -> bytes:
    return _PREFIX + sha256(consumer.encode()).digest()[: _PART - 1]


def _encode(time: datetime) -> bytes:
    return ((time - _EPOCH) // _MICROSECOND).to_bytes(_PART, "big")
