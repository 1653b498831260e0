"""A message on its way from the outbox to the broker."""

import json
from typing import Any, NamedTuple

CONFIRM_SECONDS = 10  # how long a publisher waits for the confirmations of one wave


class OutgoingMessage(NamedTuple):
    """A committed message. Every attempt to send it has the same id and body."""

    seq: int  # the primary key of its row
    id: str  # a UUID
    to: str  # the destination
    key: str | None  # orders the messages of one destination
    type: str  # the name of the message's class
    body: bytes  # its fields, as JSON
    headers: dict[str, str]  # including `message_id`, `id` and `type`
    attempts: int  # the number of failures so far

    def fields(self) -> dict[str, Any]:
        """Parse the body. UUIDs, decimals, dates and bytes remain strings."""
        fields: dict[str, Any] = json.loads(self.body)
        return fields
