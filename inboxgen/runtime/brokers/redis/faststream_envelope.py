"""Reads the envelope in which FastStream's producers combine a body and headers.

FastStream's own parser takes any JSON object with a string `data` for an envelope,
and cuts off the end of an older producer's header that is not ASCII.
"""

import json
from contextlib import suppress
from typing import Any, cast

# The format's mark and version. The offsets of the headers and the body follow it.
_BINARY = b"\x89BIN\r\n\x1a\n\x00\x01"
_MAX_CHARACTER_BYTES = 4


def unwrap(value: bytes) -> tuple[bytes, dict[str, object]]:
    """Return the body and the headers. Anything but an envelope is itself the body.

    Raises ValueError if a binary envelope is damaged.
    """
    if value.startswith(_BINARY):
        start, end = int.from_bytes(value[10:14]), int.from_bytes(value[14:18])
        if end > len(value):
            raise ValueError("the envelope ends within its headers")
        return value[end:], _read_headers(value[start:end])
    with suppress(ValueError, RecursionError):
        envelope: Any = json.loads(value)  # the format before FastStream 0.6
        if _is_json_envelope(envelope):
            return envelope["data"].encode(), envelope["headers"]
    return value, {}


def _is_json_envelope(document: Any) -> bool:
    if not isinstance(document, dict):
        return False
    fields = cast("dict[str, object]", document)
    kinds = {name: type(value) for name, value in fields.items()}
    return kinds == {"data": str, "headers": dict}


def _read_headers(block: bytes) -> dict[str, object]:
    """Read the headers with the unit of length in which they fill their block.

    The unit is bytes, but before 0.7.9, FastStream counted a `str` in characters.
    """
    for encoding in ("latin-1", "utf-8"):  # Latin-1 has one character for each byte
        strings = _split(block, encoding)
        if strings is not None:
            return dict(zip(strings[::2], strings[1::2], strict=True))
    raise ValueError("the headers do not fill their block")


def _split(block: bytes, encoding: str) -> list[str] | None:
    """Return the names and values, or None unless they end where the block does.

    The block has the number of headers, and then each string after its length, which
    is read as a number of characters in `encoding`.
    """
    strings: list[bytes] = []
    offset = 2
    for _ in range(2 * int.from_bytes(block[:2])):
        length = int.from_bytes(block[offset : offset + 2])
        offset += 2
        following = block[offset : offset + _MAX_CHARACTER_BYTES * length]
        text = following.decode(encoding, "surrogateescape")[:length]
        if len(text) < length:
            return None
        strings.append(text.encode(encoding, "surrogateescape"))
        offset += len(strings[-1])
    return [string.decode() for string in strings] if offset == len(block) else None
