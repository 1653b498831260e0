"""Decompresses gzip, in time and memory that the limits bound."""

import re
import zlib

from .errors import TooLarge, Undecodable

# Empty members add nothing to the size, but each takes time to read.
MAX_GZIP_MEMBERS = 10_000
_CHUNK_BYTES = 16 * 1024  # zlib copies the input that is left after each member.
_GZIP_FORMAT = 16 + zlib.MAX_WBITS
_NOT_PADDING = re.compile(b"[^\0]")


def decompress_gzip(content: bytes, limit: int) -> bytes:
    """Return the content of all members, which may have `limit` bytes together."""
    output = bytearray()
    position = 0
    for _ in range(MAX_GZIP_MEMBERS):
        member = zlib.decompressobj(_GZIP_FORMAT)
        while not member.eof:
            chunk = content[position : position + _CHUNK_BYTES]
            if not chunk:
                raise Undecodable("the body is not valid gzip: it is truncated")
            try:
                output += member.decompress(chunk, limit + 1 - len(output))
            except zlib.error as error:
                raise Undecodable(f"the body is not valid gzip: {error}") from None
            if len(output) > limit:
                raise TooLarge(f"the decompressed body has more than {limit} bytes")
            position += len(chunk) - len(member.unused_data)
        following = _NOT_PADDING.search(content, position)
        if following is None:
            return bytes(output)
        position = following.start()
    raise TooLarge(f"the body has more than {MAX_GZIP_MEMBERS} gzip members")
