"""Leave claims open, as failed handlers and crashed workers do."""

from collections.abc import Callable
from typing import Any

from tests.runtime.external_effects.harness import ExternalInbox

LONG_AGO = "2020-01-01 00:00:00"


def failing(inbox: ExternalInbox, error: BaseException) -> Callable[[str, Any], None]:
    """Return a handler that makes the call and then raises."""

    def work(message: str, claim: Any) -> None:
        inbox.work(message, claim)
        raise error

    return work


def leave(inbox: ExternalInbox, consumer: str, *messages: str) -> None:
    """Create the expired claims of crashed workers."""
    for message in messages:
        inbox.outcome_of(consumer, message, failing(inbox, KeyboardInterrupt()))
        inbox.age(message)
