"""Finds out whether a user's decoder reads the headers in which deliveries differ."""

from ..decoding.items import Format
from ..decoding.own_decoder import decoder_reads
from .headers import changed_headers, read_headers, stored_headers
from .letter import Letter, Row
from .paths import Paths
from .status import WORKER_CRASHED


class DecoderReads:
    """The header reader of a spec with `decoder: own`, which may have `paths` too."""

    def __init__(self, format: Format, paths: Paths | None = None) -> None:
        self._format = format
        self._paths = paths

    def paths_differ(self, row: Row, letter: Letter) -> bool:
        """Return whether the paths read other metadata from a row than the letter."""
        return self._paths is not None and self._paths.paths_differ(row, letter)

    def may_decode_differently(self, row: Row, letter: Letter) -> bool:
        """Return whether the row may hold another message, in spite of its body."""
        if self.paths_differ(row, letter):
            return True
        changed = changed_headers(row, letter.raw_headers)
        if not changed:
            return False
        if row["reason"] != WORKER_CRASHED:
            # Use the stored headers: a delivery must be counted before it is decoded.
            headers = stored_headers({**row, "body": letter.body})
        elif letter.is_decoded:
            headers = read_headers(letter.raw_headers, letter.body)
        else:
            return True  # Decoding it could crash this worker too.
        return decoder_reads(self._format, changed, letter.body, headers)
