"""What only a Kafka record has: a key, and a value that can be null."""

from collections.abc import Callable

from ..support.text import as_text
from .delivery import Delivery
from .envelope import Envelope
from .errors import Undecodable, user_error_text
from .json_text import ParseFloat
from .values import Value, text_if_utf8

RECORD_KEY_HEADER = "x-inbox-record-key"
TOMBSTONE_HEADER = "x-inbox-tombstone"
A_TOMBSTONE = "a tombstone, which `tombstones` in the spec can ignore or handle"

DecodeKey = Callable[[bytes], object]  # `decode_key` in the user's decoder.py


def record_headers(envelope: Envelope) -> dict[str, object]:
    """Return the headers that describe a record to a decoder."""
    return {
        RECORD_KEY_HEADER: None if envelope.key is None else as_text(envelope.key),
        TOMBSTONE_HEADER: envelope.body is None,
    }


def is_tombstone(delivery: Delivery) -> bool:
    """Return whether the producer sent a null value."""
    # Not the envelope's body, which is also null in a dead letter that was too large.
    return delivery.headers.get(TOMBSTONE_HEADER) is True


class TombstoneBody(Value):
    """The empty object that stands for a null value."""

    def describe_fields(self) -> str:
        """Name the cause of a missing field."""
        return A_TOMBSTONE


class DecodedKey(Value):
    """A record key whose fields come from the user's decoder."""

    def __init__(self, key: bytes, parse_float: ParseFloat, decode: DecodeKey) -> None:
        super().__init__(text_if_utf8(key), "key", None, parse_float)
        self._sent = key
        self._decode: DecodeKey | None = decode  # None once it has run

    def opened(self) -> object:
        """Return the decoded key. The path `key` itself stays as it was sent."""
        if self._decode:
            try:
                self._opened = self._decode(self._sent)
            except ValueError as error:
                problem = user_error_text(error)
                raise Undecodable(f"the key cannot be decoded: {problem}") from None
            self._decode = None
        return super().opened()
