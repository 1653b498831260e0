"""Derives and describes the state of a message that has a dead letter."""

from datetime import datetime

from ...cli.advice import advised
from ...inbox.markers import differ
from ...operations.status.state import (
    LetterRow,
    MarkerRow,
    State,
    Status,
    first_seen,
    marker_state,
    waiting_state,
)
from ..status import ATOMICITY_ERRORS, DEAD, MISMATCH, WAITING


def letter_state(letter: LetterRow, marker: MarkerRow | None, now: datetime) -> State:
    """Return the state of the message that has this dead letter and this marker."""
    if letter.reason == MISMATCH:
        return State.MISMATCH
    if marker is not None:
        if differ(marker.fingerprint, letter.fingerprint):
            return State.MISMATCH
        if marker.state == "done" and not _proves_effect(marker, letter):
            return State.UNVERIFIED
        if state := marker_state(marker, now):
            return state
    if letter.state == DEAD:
        return State.DEAD
    if letter.is_abandoned or letter.is_request:
        return State.OVERDUE
    return waiting_state(first_seen(marker, letter), now)


def is_incomparable(letter: LetterRow, marker: MarkerRow | None) -> bool:
    """Detect that a fingerprint is missing, or that the two cover other fields."""
    if marker is None or not letter.compares_content:
        return False
    is_equal = (
        letter.fingerprint is not None and letter.fingerprint == marker.fingerprint
    )
    return not is_equal and not differ(letter.fingerprint, marker.fingerprint)


def _proves_effect(marker: MarkerRow, letter: LetterRow) -> bool:
    """Return whether a finished marker shows that this very message was applied."""
    if is_incomparable(letter, marker):
        return False
    if letter.fingerprint not in (None, marker.fingerprint):
        return False  # Its consumer no longer has a fingerprint.
    if (letter.error_class or "").endswith(ATOMICITY_ERRORS):
        return False
    if letter.removed_fields or letter.has_placeholder:
        return False  # The marker could be another message's.
    # A removed consumer may have compared content, which this code cannot do. A parked
    # message has already been compared with its claim.
    return letter.has_consumer or letter.reason == "parked"


def describe_letter(letter: LetterRow, status: Status, marker_text: str) -> str:
    """Describe a dead letter. Include `marker_text` only where it is still true."""
    show = advised(f"dead-letters show {letter.id}")
    see = f"See {show}."
    drop = advised(f"dead-letters drop {letter.id}")
    replay = f"dead-letters replay {letter.id}"
    match status.state:
        case State.MISMATCH:
            return f"other content arrived with this key, and was not applied. {see}"
        case State.UNVERIFIED if letter.has_placeholder:
            return (
                "its id is a placeholder, so the marker may belong to another message. "
                f"Check its effect. {see}"
            )
        case State.UNVERIFIED if letter.removed_fields:
            return (
                f"{', '.join(letter.removed_fields)} was removed from its key, so the "
                f"marker may belong to another message. Check its effect. {see}"
            )
        case State.UNVERIFIED if is_incomparable(letter, status.marker):
            return f"its key was processed, but possibly with other content. {see}"
        case State.UNVERIFIED:
            return f"it has a marker, but the effect may be missing. Check it. {see}"
        case State.APPLIED | State.DROPPED if letter.was_undecodable:
            return (
                f"{marker_text} A body with this key could not be decoded. {see} "
                f"Unless it is another message with the same id, run {drop}."
            )
        case State.APPLIED | State.DROPPED:
            return f"{marker_text} Run {drop} to delete the copy that failed."
        case State.RUNNING:
            return f"{marker_text} {see}"
        case State.PARKED | State.FAILED if (
            letter.was_undecodable or letter.lacks_fingerprint
        ):
            return f"{marker_text} A body with this key could not be decoded. {see}"
        case State.PARKED | State.FAILED:
            return (
                f"{status.state}, result unknown. If the effect happened, run "
                f"{drop}. Otherwise run {advised(replay + ' --not-done')}."
            )
        case State.DEAD if status.may_repeat_former_key:
            return (
                "dead-lettered, but its former key has a marker, so it may have been "
                f"processed. If its effect exists, run {drop}. Otherwise run "
                f"{advised(replay)}."
            )
        case State.DEAD if letter.was_too_old:
            return (
                "dead-lettered as older than the retention period, so it may have been "
                f"processed. If its effect exists, run {drop}. Otherwise run "
                f"{advised(replay + ' --yes')}."
            )
        case State.DEAD if status.request:
            return f"dead-lettered after {letter.attempts} attempts. {see}"
        case State.DEAD:
            return (
                f"dead-lettered after {letter.attempts} attempts. {see} "
                f"It will not be redelivered: run {advised(replay)} to retry it."
            )
        case _:
            return f"{marker_text} {_describe_failures(letter)} {see}".lstrip()


def _describe_failures(letter: LetterRow) -> str:
    if letter.is_request:
        return "Its request was stored for a worker."
    if letter.reason == WAITING:
        return "It was stored with its batch, and no attempt has started."
    failures = letter.attempts + (letter.retries or 0)
    if failures == 0:
        return "It failed with a transient or setup error."
    return f"It has failed {failures} times."
