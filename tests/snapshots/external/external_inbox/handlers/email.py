"""The handler of the email consumer."""

from collections.abc import Mapping

from ..external import Claim, NotApplied


def handle(message: Mapping[str, object], claim: Claim) -> None:
    """Perform an effect that cannot be rolled back, such as charging a card.

    Pass `claim.idempotency_key` to the service that you call, and use
    `claim.remaining()` as the timeout.

    Raise NotApplied if the effect certainly did not happen, which allows a retry.
    After any other exception, the result is unknown.
    The message can then be retried too (`on_unknown: retry`).

    To get a typed message, see `inboxgen explain docs/handlers.md#typed-messages`.
    """
    raise NotApplied("email does not handle its messages yet")
