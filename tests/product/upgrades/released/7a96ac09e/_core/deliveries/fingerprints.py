"""Computes the fingerprint of a message that is only available as bytes."""

from collections.abc import Callable, Mapping
from typing import Any

from ..decoding.decoder import Decoder
from ..decoding.delivery import Delivery


class FingerprintReader:
    """Decodes a delivery as its consumer would, and returns its fingerprint.

    `stored_names` maps the consumers' names in the spec to those in the tables.
    `functions` has the latter as keys, and each takes its consumer's type of message.
    """

    def __init__(
        self,
        decoder: Decoder[object],
        stored_names: Mapping[str, str],
        functions: Mapping[str, Callable[[Any], str]],
    ) -> None:
        self._decoder = decoder
        self._readers = {
            stored: decoder.readers[name] for name, stored in stored_names.items()
        }
        self._functions = functions

    def __call__(self, stored_consumer: str, delivery: Delivery) -> str | None:
        """Return None if the message has no fingerprint, or cannot be decoded."""
        if stored_consumer not in self._functions:
            return None
        try:
            message = self._readers[stored_consumer](self._decoder.item_of(delivery))
            return self._functions[stored_consumer](message)
        except Exception:  # no error of the decoder may prevent storing the message
            return None
