"""Passes what became of an external effect's claim to the records of its error.

The note travels on the exception, so a delivery that succeeds does no work for it.
"""

from logging import Logger
from typing import Any

_ATTRIBUTE = "inbox_claim_notes"
_TOKEN_ATTRIBUTE = "inbox_claim_token"


def set_claim_note(
    error: BaseException, log: Logger, consumer: str, note: str | None
) -> None:
    """Record why a redelivery may not run the handler, or None if it will."""
    # The key names the claim's owner, because a handler can call another consumer.
    # vars() also works for a frozen dataclass.
    if note or _ATTRIBUTE in vars(error):
        vars(error).setdefault(_ATTRIBUTE, {})[f"{log.name} {consumer}"] = note


def claim_note(error: BaseException | None, log: Logger, consumer: str) -> str | None:
    """Return the note on an error, or on its cause, such as a cancellation."""
    candidates = () if error is None else (error, error.__cause__)
    for candidate in candidates:
        # getattr() would call a __getattr__ that the application's error defines.
        attributes: dict[str, Any] = {} if candidate is None else vars(candidate)
        notes: dict[str, str | None] = attributes.get(_ATTRIBUTE, {})
        if note := notes.get(f"{log.name} {consumer}"):
            return note
    return None


def set_claim_token(error: BaseException, token: str) -> None:
    """Record that `error` is the result of the attempt with this fencing token."""
    vars(error)[_TOKEN_ATTRIBUTE] = token


def claim_token(error: BaseException) -> str | None:
    """Return the token on an error, or on its cause if a caller has wrapped it."""
    token: str | None = vars(error).get(_TOKEN_ATTRIBUTE)
    if token is None and error.__cause__ is not None:
        token = vars(error.__cause__).get(_TOKEN_ATTRIBUTE)
    return token
