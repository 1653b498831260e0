"""The rows that the inbox stores about a message, and the state that they give it."""

from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta
from enum import StrEnum
from typing import NamedTuple

# The values of a message key by column name, as the marker stores them.
KeyValues = Mapping[str, object]

# A message that is unfinished for this long may never be redelivered.
OVERDUE_AFTER = timedelta(hours=1)

# The stored `reason` of a claim that was closed without its effect.
DROPPED_WITHOUT_EFFECT = "its dead letter was dropped, and the effect did not happen"


class State(StrEnum):
    """The state of a message for one consumer, in order of precedence."""

    MISMATCH = "mismatch"  # Its key was used with different content.
    UNVERIFIED = "unverified"  # It has a marker, but the effect may be missing.
    APPLIED = "applied"
    DROPPED = "dropped"  # An operator closed its claim without the effect.
    RUNNING = "running"
    PARKED = "parked"
    FAILED = "failed"
    DEAD = "dead"
    OVERDUE = "overdue"
    RETRYING = "retrying"
    WAITING = "waiting"  # Its webhook request is stored for the worker.
    UNKNOWN = "unknown"  # Nothing is stored.


FINISHED_STATES = (State.APPLIED, State.DROPPED)
_QUIET_STATES = (*FINISHED_STATES, State.RUNNING, State.WAITING, State.UNKNOWN)


class MarkerRow(NamedTuple):
    """A marker. The defaults stand for columns that the table does not have."""

    key: KeyValues
    id: int
    consumer: str
    received_at: datetime
    processed_at: datetime | None
    state: str = "done"
    attempt: int | None = None
    token: str | None = None  # It changes whenever a delivery takes the claim over.
    leased_until: datetime | None = None
    reason: str | None = None
    fingerprint: str | None = None
    is_adopted: bool = False  # Another program may have written it.
    extra: Mapping[str, str | None] = {}  # The extra columns, by name.

    @property
    def is_unprocessed(self) -> bool:
        """Whether another program may have stored it without processing the message."""
        return self.is_adopted and self.state == "done" and self.processed_at is None

    @property
    def was_dropped(self) -> bool:
        """Whether it was closed although its effect certainly did not happen."""
        return self.state == "done" and self.reason == DROPPED_WITHOUT_EFFECT

    @property
    def is_released(self) -> bool:
        """Whether it is a claim whose effect is known not to have happened."""
        return self.state == "in progress" and self.leased_until is None


class LetterRow(NamedTuple):
    """A row of the dead-letter table, without the message's content."""

    key: KeyValues | None
    id: int
    consumer: str
    state: str
    reason: str
    attempts: int
    retries: int | None
    first_at: datetime
    error_class: str | None
    fingerprint: str | None
    removed_fields: Sequence[str] = ()  # The fields of its key that the spec lacks.
    added_fields: Sequence[str] = ()  # The fields of the spec that its key lacks.
    has_placeholder: bool = False  # Its id is one such as "None".
    has_consumer: bool = True  # The spec still has its consumer.
    compares_content: bool = False  # Its consumer has a `fingerprint`.
    may_have_crashed: bool = False  # Its last attempt never finished.
    keeps_retrying: bool = False  # Its retries have reached `max_failures`.
    is_abandoned: bool = False  # It has failed, and its sender never retries.
    is_request: bool = False  # It was stored for a worker that the spec lacks.
    was_undecodable: bool = False  # Its body could not be decoded at the last attempt.
    was_too_old: bool = False  # A worker held it back as older than the retention.

    @property
    def lacks_fingerprint(self) -> bool:
        """Whether its consumer compares content, but this content is unknown."""
        return self.compares_content and self.fingerprint is None


class RequestRow(NamedTuple):
    """A webhook request that waits for the worker."""

    consumer: str
    due_at: datetime  # If it is leased, the end of the lease.
    is_leased: bool


class HoldingRequest(NamedTuple):
    """A webhook request whose next retry repeats a dead letter's event."""

    identity: bytes  # It changes when a worker takes the request.
    is_removable: bool  # No worker has taken it, and it holds nothing else.


class Status(NamedTuple):
    """A message's rows, and the state that they gave it at the time `now`."""

    consumer: str
    key: KeyValues | None
    marker: MarkerRow | None
    letter: LetterRow | None
    state: State
    now: datetime
    # Other markers that match its dead letter in the columns of a former key.
    former_markers: Sequence[MarkerRow] = ()
    request: RequestRow | None = None  # See `Messages.with_requests`.

    @property
    def may_repeat_former_key(self) -> bool:
        """Whether a replay could repeat an effect that a former key has recorded."""
        if self.state in FINISHED_STATES:
            return False  # Its own marker stops the handler.
        return any(not marker.is_released for marker in self.former_markers)

    @property
    def alerts(self) -> bool:
        """Whether the message needs manual review."""
        if self.state is State.RETRYING:
            return self.letter is not None and self.letter.keeps_retrying
        return self.state not in _QUIET_STATES


def marker_state(marker: MarkerRow, now: datetime) -> State | None:
    """Return the state that a marker proves, or None if it waits for a redelivery."""
    if marker.was_dropped:
        return State.DROPPED
    if marker.state == "done":
        return State.UNVERIFIED if marker.is_unprocessed else State.APPLIED
    if marker.state in ("parked", "failed"):
        return State(marker.state)
    if marker.leased_until and marker.leased_until > now:
        return State.RUNNING
    return None


def waiting_state(since: datetime | None, now: datetime) -> State:
    """Return the state of a message that has waited for a redelivery since then."""
    if since is None:
        return State.UNKNOWN
    return State.OVERDUE if now - since > OVERDUE_AFTER else State.RETRYING


def first_seen(marker: MarkerRow | None, letter: LetterRow | None) -> datetime | None:
    """Return when the earlier of the two rows was written."""
    times = [
        marker.received_at if marker else None,
        letter.first_at if letter else None,
    ]
    return min((time for time in times if time), default=None)
