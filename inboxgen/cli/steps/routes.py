"""The step that connects a webhook's provider to the routes of added consumers."""

from inboxgen.cli.steps.consumers import added_consumers
from inboxgen.model import Inbox


def route_steps(inbox: Inbox, previous: Inbox | None) -> list[str]:
    """Name each new route. Until the provider knows its URL, the consumer is healthy but receives nothing."""
    previous_webhook = previous if previous and previous.is_webhook else None
    paths = [f"/{consumer.name}" for consumer in added_consumers(inbox, previous_webhook)]
    if not paths:
        return []
    subject = paths[0] if len(paths) == 1 else f"each of {', '.join(paths)}"
    return [
        f"register the URL of {subject} with the provider, and give the application its secret"
        "\n     A consumer gets only the events that are posted to its own route."
    ]
