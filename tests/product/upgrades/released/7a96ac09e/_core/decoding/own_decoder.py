"""Runs the user-owned decoder.py."""

from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from decimal import Decimal

from .delivery import Delivery
from .errors import Undecodable, user_error_text
from .items import Format, Item
from .json_text import write_json
from .values import Value


class OwnDecoder:
    """The parser of a spec with `decoder: own`."""

    def __init__(self, decode: Callable[[bytes, Mapping[str, object]], object]) -> None:
        self.decode = decode

    def parse(self, item: Item) -> object:
        """Decode the body of the item's delivery."""
        return self._run(item, item.delivery.body)

    def parse_bytes(self, item: Item, content: bytes, media_type: str) -> object:
        """Decode the binary data of a structured CloudEvent."""
        return self._run(item, content)

    def parse_data(self, item: Item, data: Value) -> object:
        """Decode the JSON data of a structured CloudEvent, unless it is an object."""
        if isinstance(data.raw, str):
            return self._run(item, data.convert("string", (str,), str.encode))
        if type(data.raw) in (list, bool, int, float, Decimal):
            return self._run(item, write_json(data.raw))
        return data.raw

    def decompress(self, content: bytes) -> bytes:
        """Return the content unchanged. Decompression is up to the decoder."""
        return content

    def _run(self, item: Item, content: bytes) -> object:
        try:
            return self.decode(content, item.delivery.headers)
        except ValueError as error:
            raise Undecodable(
                f"the body cannot be decoded: {user_error_text(error)}"
            ) from None


def decoder_reads(
    format: Format, names: set[str], body: bytes, headers: Mapping[str, object]
) -> bool:
    """Decode a message, and return whether that depends on any of these headers."""
    watched = _WatchedHeaders(headers, names)
    try:
        with suppress(Undecodable):
            format.item_of(Delivery(body, watched)).whole_body()
    except Exception:  # The decoder may have stopped before it got to them.
        return True
    return watched.was_read


class _WatchedHeaders(Mapping[str, object]):
    """Headers that record whether any of the `watched` names was read."""

    def __init__(self, headers: Mapping[str, object], watched: set[str]) -> None:
        self._headers = headers
        self._watched = watched
        self.was_read = False

    def __getitem__(self, name: str) -> object:
        self.was_read |= name in self._watched
        return self._headers[name]

    def __iter__(self) -> Iterator[str]:
        self.was_read = True
        return iter(self._headers)

    def __len__(self) -> int:
        self.was_read = True
        return len(self._headers)
