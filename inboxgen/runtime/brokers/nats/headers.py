"""Reads and writes NATS headers without losing repeated names or binary values."""

from collections.abc import Iterable

from ...support.text import as_text

_VERSION = b"NATS/1.0"


class RawHeaders(dict[str, str]):
    """The last value of each header as text, and all `pairs` as they were sent."""

    def __init__(self, pairs: Iterable[tuple[bytes, bytes]]) -> None:
        self.pairs = list(pairs)
        super().__init__((as_text(name), as_text(value)) for name, value in self.pairs)

    @classmethod
    def of(cls, headers: dict[str, str] | None) -> "RawHeaders":
        """Return the raw form of a received message's headers."""
        if isinstance(headers, RawHeaders):
            return headers
        return cls(
            (name.encode(), value.encode()) for name, value in (headers or {}).items()
        )

    @classmethod
    def parse(cls, block: bytes) -> "RawHeaders":
        """Parse a header block, skipping malformed lines."""
        first_line, *lines = block.split(b"\r\n")
        fields = (line.partition(b":") for line in lines)
        headers = cls(
            (name.strip(), value.strip()) for name, colon, value in fields if colon
        )
        status, _, description = (
            first_line.removeprefix(_VERSION).strip().partition(b" ")
        )
        if status.isdigit():
            headers.update(Status=as_text(status), Description=as_text(description))
        return headers

    def encode(self) -> bytes:
        """Return the header block."""
        lines = [_VERSION, *(b": ".join(pair) for pair in self.pairs)]
        return b"\r\n".join(lines) + b"\r\n\r\n"
