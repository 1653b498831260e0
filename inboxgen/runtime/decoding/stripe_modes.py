"""Keeps Stripe's test events out of a live deployment.

A signing secret belongs to one endpoint, and so usually to one mode. But a live Connect
endpoint also gets the test events of connected accounts, and no event shows the mode of
its endpoint: https://docs.stripe.com/connect/webhooks

The check is part of decoding, so that it applies to routes, workers and replays alike.
"""

import os
from collections.abc import Callable

from .errors import Undecodable
from .items import Item
from .values import Value

_VARIABLE = "STRIPE_WEBHOOK_MODE"
_ADVICE = (
    f"Set {_VARIABLE} to `live` in production, to `test` in development, or to "
    "`live,test` if your handlers check `livemode`"
)


class StripeModes:
    """Compares each event's mode with those that this deployment serves.

    `event_of` finds Stripe's event in a message. Raises RuntimeError if the variable
    names an unknown mode.
    """

    def __init__(self, event_of: Callable[[Item], Value]) -> None:
        self._event_of = event_of
        _served_modes()  # A misspelled mode must stop the process as it starts.

    def skips(self, item: Item) -> bool:
        """Return whether this is a test event, and the deployment is only live.

        Raises Undecodable for an event that is neither safe to apply nor to skip.
        """
        try:
            event = self._event_of(item)
            is_live = event.at("livemode").raw
        except Undecodable:  # Reading its key or content reports that.
            return False
        if not isinstance(is_live, bool):
            return False
        served = _served_modes()
        if not served:
            if is_live or event.at("account").is_absent:
                return False
            raise Undecodable(
                "it is a test event of a connected account, which Stripe also sends "
                f"to live endpoints. {_ADVICE}"
            )
        if is_live and "live" not in served:  # Skipping it could lose a real payment.
            raise Undecodable(f"it is a live event, but the mode is `test`. {_ADVICE}")
        return not is_live and "test" not in served


def relayed_event(item: Item) -> Value:
    """Return Stripe's event in EventBridge's. Raise Undecodable for another sender."""
    if not str(item.body().at("source").raw).startswith("aws.partner/stripe.com/"):
        raise Undecodable("it is not from Stripe")
    return item.body().at("detail")


def _served_modes() -> set[str]:
    # Read for each event, because an application may load `.env` after its imports.
    modes = set(os.environ.get(_VARIABLE, "").replace(",", " ").split())
    if not modes <= {"live", "test"}:
        raise RuntimeError(f"{_VARIABLE} has an unknown mode. {_ADVICE}.")
    return modes
