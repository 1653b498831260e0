"""What an operator allows a replay to do, and what the replay reports."""

from datetime import datetime
from typing import NamedTuple

from ...cli.advice import advised


class ReplayOptions(NamedTuple):
    """The arguments of `dead-letters replay`. The defaults consent to nothing."""

    all: bool = True  # False if the operator has named the dead letter's id.
    accept_payload: bool = False
    yes: bool = False
    # With --not-done, the database's time when the command began.
    not_done_at: datetime | None = None
    dry_run: bool = False
    ignore_tenant: bool = False
    ignore_former_key: bool = False


class ReplayResult(NamedTuple):
    """The result of replaying one dead letter."""

    text: str
    succeeded: bool = False
    location: str | None = None  # where the application raised an error
    was_resolved: bool = False  # It succeeded without running the handler.
    was_rejected: bool = False  # A check kept it from its consumer.
    advises_publishing: bool = False  # The text says to publish the message again.


def already_resolved(text: str) -> ReplayResult:
    """Return the result for a dead letter that left this command nothing to apply."""
    return ReplayResult(text, succeeded=True, was_resolved=True)


def not_found(options: ReplayOptions) -> ReplayResult:
    """Report a missing row. With --all, a delivery may have finished it meanwhile."""
    text = "not found. It may have been replayed or dropped."
    return already_resolved(text) if options.all else ReplayResult(text)


def export_command(letter_id: int) -> str:
    """Return the advised command that prints a dead letter's exact body."""
    return advised(f"dead-letters show {letter_id} --raw")


def ambiguous(letter_id: int) -> ReplayResult:
    """Report a dead letter whose marker matches only a part of its stored key."""
    return ReplayResult(
        "a field was removed from its key, so the marker may belong to another "
        "message. If its effect is missing, export it with "
        f"{export_command(letter_id)} and publish it with a new id. "
        "Then drop this dead letter.",
        advises_publishing=True,
    )


UNACCEPTABLE_MISMATCH = ReplayResult(
    "its key was already used with different content. "
    "Publish it with a new id, or drop it.",
    advises_publishing=True,
)
UNVERIFIED = ReplayResult(
    "it has a marker, but the effect may be missing. "
    "Check the effect, then drop this dead letter."
)
SHARED_PLACEHOLDER = ReplayResult(
    "its id is a placeholder with a marker, which may be its own or another message's. "
    "Check its effect, and apply it by hand if it is missing. "
    "Then drop this dead letter."
)
INCOMPARABLE = ReplayResult(
    "its key was processed, but the marker has no comparable fingerprint. "
    "If this content was not applied, publish it with a new id. Then drop it.",
    advises_publishing=True,
)
FORMER_KEY = ReplayResult(
    "skipped: its former key has a marker, so it may have been processed. "
    "If its effect exists, drop it. If it is a new message, replay it by its id. "
    "Add --ignore-former-key only if every skipped message is new."
)
ATTEMPTED_SINCE = ReplayResult(
    "still parked, because an attempt ended after this command began. "
    "Check again whether the effect happened."
)
# By the value of the consumer's Outcome.
OUTCOME_RESULTS = {
    "processed": ReplayResult("handled", succeeded=True),
    "duplicate": already_resolved("already handled"),
    "outdated": already_resolved(
        "skipped: its entity is already at this version or a newer one"
    ),
    "ignored": ReplayResult(
        "kept, because its type matches `ignore` or it is an ignored tombstone or "
        "test event. Change the spec to handle it, or drop this dead letter. "
        "`drop` with --ignored selects all such messages."
    ),
    "in progress": ReplayResult("another worker is processing it. Try again later."),
    "mismatch": ReplayResult(
        "its key was already used with different content. "
        "To process this content too, replay it by its id, with --accept-payload."
    ),
    "parked": ReplayResult(
        "parked with an unknown result. If the effect happened, drop it. "
        "Otherwise replay it by its id, with --not-done."
    ),
    "lease lost": ReplayResult(
        "finished after its lease expired. Check whether the effect happened twice."
    ),
}
