"""Runs the user-owned decoder.py."""

from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from decimal import Decimal
from typing import Any

from .delivery import Delivery
from .envelope import Headers
from .errors import Undecodable, user_error_text
from .items import Format, Item
from .json_text import write_json
from .values import Value

# Lists the headers that a webhook's stored request lacks, because of their credentials.
_WITHHELD_HEADER = "x-inbox-withheld"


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
        headers = item.delivery.headers
        # The headers that `decoder_reads` watches are no dict, and stay as they are.
        if isinstance(headers, dict) and _WITHHELD_HEADER in headers:
            headers = _StoredHeaders(item.delivery.headers, item.delivery.envelope)
        try:
            return self.decode(content, headers)
        except ValueError as error:
            raise Undecodable(
                f"the body cannot be decoded: {user_error_text(error)}"
            ) from None


def listing_withheld_headers(
    delivery: Delivery, kept: Mapping[str, object]
) -> Delivery:
    """Add the names of the headers that `kept` lacks, or has only a part of."""
    headers = dict(delivery.headers)
    headers.pop(_WITHHELD_HEADER, None)  # the sender's
    if withheld := [name for name in headers if kept.get(name) != headers[name]]:
        headers[_WITHHELD_HEADER] = withheld
    return delivery.with_headers(headers)


class _StoredHeaders(Headers):
    """Keeps a decoder from mistaking a withheld header for one that was not sent."""

    def __getitem__(self, name: str) -> object:
        self._require_stored(name)
        return super().__getitem__(name)

    def __contains__(self, name: object) -> bool:
        self._require_stored(name)
        return super().__contains__(name)

    def get(self, name: str, default: Any = None, /) -> Any:
        self._require_stored(name)
        return super().get(name, default)

    def _require_stored(self, name: object) -> None:
        withheld = super().__getitem__(_WITHHELD_HEADER)
        if isinstance(withheld, list) and name in withheld:
            raise ValueError(
                f"decoder.py reads the header {name}, which is not stored for the "
                "worker, because it looks like a credential. Check a credential in "
                "`verify`. To store the header, read it with a path in the spec"
            )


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
