"""A delivery, as a transport hands it to the consumers."""

from collections.abc import Mapping
from typing import NamedTuple

from ..support.text import error_text, printable
from .envelope import Envelope, Headers

# These headers are added when a delivery is split, and are stored in dead letters.
ITEM_HEADER = "x-inbox-item"  # The item's index among the items of its delivery.
# Marks a delivery that is stored for what `each` left unread. The value is that path.
UNREAD_HEADER = "x-inbox-unread"


class Delivery(NamedTuple):
    """A message as received from the broker."""

    body: bytes  # Empty for a null body, which `envelope` distinguishes.
    headers: Mapping[str, object]  # Includes broker properties, such as `message_id`.
    lost: int = 0  # The number of earlier deliveries that a worker never finished.

    @classmethod
    def of(
        cls, envelope: Envelope, headers: Mapping[str, object], lost: int = 0
    ) -> "Delivery":
        """Build a delivery. `headers` is what the key and the decoder are read from."""
        return cls(envelope.body or b"", Headers(headers, envelope), lost)

    @property
    def envelope(self) -> Envelope:
        """The raw body and headers, the properties, the record key and the origin."""
        if isinstance(self.headers, Headers):
            return self.headers.envelope
        return Envelope(
            self.body, tuple(self.headers.items()), delivery_count=self.lost + 1
        )

    def with_headers(self, headers: Mapping[str, object]) -> "Delivery":
        """Return the same delivery with other headers. Its envelope is unchanged."""
        return Delivery.of(self.envelope, headers, self.lost)

    def with_body(self, body: bytes) -> "Delivery":
        """Return the same delivery with another body."""
        return Delivery.of(self.envelope._replace(body=body), self.headers, self.lost)

    def retried(self, counters: Mapping[str, object], lost: int = 0) -> "Delivery":
        """Return the delivery for the next attempt, given a decision's headers."""
        headers = Headers({**self.headers, **counters}, self.envelope)
        return Delivery(self.body, headers, lost)


def describe_error(error: BaseException) -> str:
    """Format a client's error for the log. Its repr may contain a whole message."""
    return printable(f"{type(error).__name__}: {error_text(error)}")
