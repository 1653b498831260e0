"""The possible results of a delivery, and the action that every client takes for each."""

from enum import StrEnum
from typing import NamedTuple


class Action(StrEnum):
    """What a client does with a delivery. The values appear in `inboxgen explain outcomes`."""

    ACKNOWLEDGE = "Acknowledge"
    RETRY = "Retry"
    BACK_OFF = "Back off"
    DEAD_LETTER = "Dead-letter"


class DeliveryResult(NamedTuple):
    """An outcome that a consumer returns, or a kind of error that it raises.

    Attributes:
        name: A member of the generated `Outcome`, or a description of the error.
    """

    name: str
    meaning: str
    action: Action


DELIVERY_RESULTS = (
    DeliveryResult("PROCESSED", "The marker and the effect are committed.", Action.ACKNOWLEDGE),
    DeliveryResult("DUPLICATE", "An earlier delivery committed them.", Action.ACKNOWLEDGE),
    DeliveryResult("OUTDATED", "The entity is already at this version or later.", Action.ACKNOWLEDGE),
    DeliveryResult("IGNORED", "The spec ignores the message. No marker is written.", Action.ACKNOWLEDGE),
    DeliveryResult("IN_PROGRESS", "The claim timed out on a lock, or another worker has the lease.", Action.RETRY),
    DeliveryResult("MISMATCH", "The key was already used with different content.", Action.DEAD_LETTER),
    DeliveryResult("PARKED", "The result of an external effect is unknown.", Action.DEAD_LETTER),
    # If the marker is not done yet, this outcome has a `retry_after`, which takes precedence.
    DeliveryResult("LEASE_LOST", "The handler finished after losing its claim.", Action.ACKNOWLEDGE),
    DeliveryResult("TRANSIENT, by `classify`", "A transient database error. Not counted.", Action.BACK_OFF),
    DeliveryResult("`NotApplied`", "The external effect did not happen. Not counted.", Action.BACK_OFF),
    DeliveryResult(
        "`AtomicityError` with `misconfigured` set",
        "The session, engine or table is unsafe, so the handler did not run. Not counted.",
        Action.BACK_OFF,
    ),
    DeliveryResult(
        "Any other `AtomicityError`", "The marker and the effect could not commit together.", Action.DEAD_LETTER
    ),
    DeliveryResult("`RefusedWithoutMarker`", "The claim was rejected, but no marker exists.", Action.DEAD_LETTER),
    DeliveryResult(
        "`Undecodable`", "The key is missing or invalid, or the body does not match the spec.", Action.DEAD_LETTER
    ),
    DeliveryResult("`PermanentFailure`", "The handler reported that a retry cannot help.", Action.DEAD_LETTER),
    DeliveryResult("`PoisonMessage`", "Too many deliveries ended in a worker crash or timeout.", Action.DEAD_LETTER),
    DeliveryResult("Any other error", "The handler failed. Counted.", Action.RETRY),
)
