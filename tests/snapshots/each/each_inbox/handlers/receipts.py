"""The handler of the receipts consumer."""

from ..external import Claim, NotApplied
from ..messages import Paid


async def handle(message: Paid, claim: Claim) -> None:
    """Perform an effect that cannot be rolled back, such as charging a card.

    Pass `claim.idempotency_key` to the service that you call, and use
    `claim.remaining()` as the timeout.

    Raise NotApplied if the effect certainly did not happen, which allows a retry.
    After any other exception, the result is unknown.
    The message is then parked for manual review (`on_unknown: park`).
    """
    raise NotApplied("receipts does not handle its messages yet")
