"""What the publishers for all brokers have in common."""

from ..message import OutgoingMessage

CONTENT_TYPE = "application/json"
UNCONFIRMED = "the broker did not confirm the message in time"
_STORED_PREFIX = "ce_"


def headers_of(message: OutgoingMessage, cloudevents_prefix: str) -> dict[str, str]:
    """Return the headers, with a protocol's own prefix for CloudEvents attributes."""
    headers: dict[str, str] = {}
    for name, value in message.headers.items():
        if name.startswith(_STORED_PREFIX):
            headers[cloudevents_prefix + name.removeprefix(_STORED_PREFIX)] = value
        else:
            headers[name] = value
    return headers
