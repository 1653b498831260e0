"""Compares the metadata that the spec's paths read from two deliveries of a body."""

from collections.abc import Mapping

from ..decoding.delivery import Delivery
from ..decoding.items import Format
from .headers import read_headers, stored_headers, write_value
from .letter import Letter, Row


class Paths:
    """The header reader of a spec whose paths are the only ones to read metadata."""

    def __init__(self, format: Format) -> None:
        self._format = format

    def metadata(self, headers: Mapping[str, object]) -> str:
        """Serialize everything that the paths depend on, apart from the body."""
        return write_value(self._format.metadata_in_paths(Delivery(b"", headers)))

    def paths_differ(self, row: Row, letter: Letter) -> bool:
        """Return whether the paths read other metadata from a row than the letter."""
        stored = stored_headers({**row, "body": b""})
        received = read_headers(letter.raw_headers, b"")
        return self.metadata(stored) != self.metadata(received)

    def may_decode_differently(self, row: Row, letter: Letter) -> bool:
        """Return whether the row may hold another message, in spite of its body."""
        return self.paths_differ(row, letter)
