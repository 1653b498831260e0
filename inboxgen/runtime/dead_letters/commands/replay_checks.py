"""Decides whether a dead letter may be replayed, before its consumer runs."""

from datetime import UTC, datetime, timedelta

from ...cli.advice import release_command
from ...operations.status.state import FINISHED_STATES, LetterRow, State, Status
from ...support.text import printable
from ..letter import Row, has_body
from .letter_states import is_incomparable
from .replay_steps import delivery_of
from .replays import (
    FORMER_KEY,
    INCOMPARABLE,
    OUTCOME_RESULTS,
    SHARED_PLACEHOLDER,
    UNACCEPTABLE_MISMATCH,
    UNVERIFIED,
    ReplayOptions,
    ReplayResult,
    already_resolved,
    ambiguous,
    export_command,
)


def check_replayable(
    row: Row, status: Status, options: ReplayOptions, retention: int | None
) -> ReplayResult | None:
    """Return why a dead letter cannot be replayed, or None if it can.

    Evidence that the message may already have taken effect needs the operator's
    consent. `retention` is the retention period in seconds, if the spec has one.
    """
    letter = status.letter
    assert letter is not None  # the status is that of `row`
    if not letter.has_consumer:
        return ReplayResult(
            f"consumer {printable(status.consumer)} is not in this release's spec. "
            "If a newer release has it, replay it from there. If it was removed, "
            "restore it, or drop this dead letter. "
            f"{export_command(letter.id)} exports it."
        )
    if not has_body(row):
        return ReplayResult(
            "its body was too large to store. If the broker has dead-lettered it, fix "
            "the failure, and send that one message back to this consumer unchanged. "
            "Do not rewind a stream, which repeats the messages that have no marker.",
            advises_publishing=True,
        )
    if row["message_key"] and status.key is None:
        return ReplayResult(
            "the stored key does not fit the current spec. If a newer release stored "
            "it, replay it from there. Otherwise restore the key's type, or export it "
            f"with {export_command(letter.id)}, publish it with a new id and drop it.",
            advises_publishing=True,
        )
    if status.state is State.UNVERIFIED:
        return _explain_unverified(letter, status)
    if status.state is State.MISMATCH and not letter.compares_content:
        return SHARED_PLACEHOLDER if letter.has_placeholder else UNACCEPTABLE_MISMATCH
    if status.state is State.MISMATCH and not options.accept_payload:
        return OUTCOME_RESULTS["mismatch"]
    if status.may_repeat_former_key and options.all and not options.ignore_former_key:
        return FORMER_KEY
    if _may_be_purged(row, letter, status, retention) and not options.yes:
        return ReplayResult(
            "older than the retention period, so it may have been processed and its "
            "marker purged. To process it anyway, replay it by its id, with --yes."
        )
    return None


def predict_result(status: Status, options: ReplayOptions) -> ReplayResult:
    """Return what a dry run reports for a dead letter that passed the checks."""
    match status.state:
        case State.APPLIED | State.DROPPED:
            return already_resolved("would be skipped: already handled")
        case State.RUNNING:
            return OUTCOME_RESULTS["in progress"]
        case State.PARKED | State.FAILED if options.not_done_at is None:
            return OUTCOME_RESULTS["parked"]
        case _:
            return ReplayResult("would be replayed", succeeded=True)


def explain_undecodable(letter_id: int, reason: str, status: Status) -> ReplayResult:
    """Advise on a body that is still undecodable.

    The row stays even if its key has a marker, because a sender can reuse an id.
    """
    if status.state is State.RUNNING:
        return OUTCOME_RESULTS["in progress"]
    if status.state in FINISHED_STATES:
        return ReplayResult(
            f"its key was already {status.state}, so do not publish it again. Drop it, "
            "unless it is another message, which needs a new id. "
            f"Undecodable: {reason}",
            was_rejected=True,
        )
    advice = (
        "Replay it with a spec that accepts this body, or export it with "
        f"{export_command(letter_id)} and publish a corrected message."
    )
    if status.state in (State.PARKED, State.FAILED):
        advice = (
            "If its effect has happened, drop it. Otherwise run "
            f"{release_command(status.consumer)}, export it with "
            f"{export_command(letter_id)} and publish a corrected message."
        )
    return ReplayResult(
        f"failed again: Undecodable: {reason}. {advice}", advises_publishing=True
    )


def _explain_unverified(letter: LetterRow, status: Status) -> ReplayResult:
    if letter.has_placeholder:
        return SHARED_PLACEHOLDER
    if letter.removed_fields:
        return ambiguous(letter.id)
    if letter.lacks_fingerprint:
        return ReplayResult(
            "its key was processed, but its body is invalid and cannot be "
            "compared. Fix the spec, or check its content and drop it."
        )
    return INCOMPARABLE if is_incomparable(letter, status.marker) else UNVERIFIED


def _may_be_purged(
    row: Row, letter: LetterRow, status: Status, retention: int | None
) -> bool:
    """Return whether the message may have had a marker that no longer exists."""
    if status.state in FINISHED_STATES:
        return False
    if letter.was_too_old:
        return True  # Extending the retention period does not restore a marker.
    if retention is None:
        return False
    unmarked_until = status.now
    if status.marker and status.state is not State.MISMATCH:
        # An unfinished claim proves nothing about the time before it. A failed replay
        # may have left it.
        unmarked_until = status.marker.received_at
    return unmarked_until - _known_since(row, letter) > timedelta(seconds=retention)


def _known_since(row: Row, letter: LetterRow) -> datetime:
    """Return when the broker stored the message, or else when it first failed."""
    try:
        stored_at = delivery_of(row).envelope.origin.timestamp
    except (AttributeError, LookupError, TypeError, ValueError):
        stored_at = None  # The replay reports damaged headers, and runs no handler.
    if stored_at is None:
        return letter.first_at
    return min(letter.first_at, stored_at.astimezone(UTC))
