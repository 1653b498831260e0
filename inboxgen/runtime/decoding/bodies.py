"""Turns the bytes of a body into data, by its media type."""

import re
import zlib
from contextlib import suppress
from dataclasses import dataclass

from .errors import TooLarge, Undecodable
from .forms import Form, MultipartForm, parse_urlencoded
from .items import Item
from .json_text import GZIP_MAGIC, parse_json
from .kafka_records import TombstoneBody, is_tombstone
from .values import Value, text_if_utf8

# Empty gzip members add nothing to the size, but each takes time to read.
MAX_GZIP_MEMBERS = 10_000
_CHUNK_BYTES = 16 * 1024  # zlib copies the input that is left after each member.
_GZIP_FORMAT = 16 + zlib.MAX_WBITS
_NOT_PADDING = re.compile(b"[^\0]")


@dataclass(frozen=True, kw_only=True)
class ByMediaType:
    """Parses JSON or a form, also in gzip. Leaves other types as text or bytes."""

    max_decompressed_bytes: int  # `limits.decompressed` in the spec
    form_field: str = ""  # The field of a form that stands for the whole body.

    def parse(self, item: Item) -> object:
        """Parse the body of the item's delivery."""
        if is_tombstone(item.delivery):
            return TombstoneBody({}, item.format.body_name)
        media_type = item.format.metadata.media_type_of(item.delivery)
        return self.parse_bytes(item, item.delivery.body, media_type)

    def parse_bytes(self, item: Item, content: bytes, media_type: str) -> object:
        """Parse a body, or the binary data of a structured CloudEvent."""
        content = self.decompress(content)
        if not content:
            return {}  # Such as an event without data.
        # Clients label JSON as a form, as text or as binary data unless told otherwise.
        if media_type and "json" not in media_type:
            with suppress(Undecodable):
                parsed = parse_json(content, "the body", item.parse_float)
                if type(parsed) in (dict, list):
                    return parsed
            return self._parse_other(item, content, media_type)
        return parse_json(content, "the body", item.parse_float)

    def parse_data(self, item: Item, data: Value) -> object:
        """Return the JSON data of a structured CloudEvent, which is already parsed."""
        return data.raw

    def decompress(self, content: bytes) -> bytes:
        """Decompress gzip. Not every broker has a content encoding, so bytes decide."""
        if not content.startswith(GZIP_MAGIC):
            return content
        return decompress_gzip(content, self.max_decompressed_bytes)

    def _parse_other(self, item: Item, content: bytes, media_type: str) -> object:
        name = item.format.body_name
        if media_type == "application/x-www-form-urlencoded":
            form = Form(parse_urlencoded(content), name, None, item.parse_float)
            return form.at(self.form_field).fields() if self.form_field else form
        if media_type == "multipart/form-data":
            content_type = item.format.metadata.content_type_of(item.delivery)
            return MultipartForm(content, name, item.parse_float, content_type)
        if media_type.startswith("text/") or media_type.endswith("xml"):
            return text_if_utf8(content)
        return content


def decompress_gzip(content: bytes, limit: int) -> bytes:
    """Return the content of all gzip members, at most `limit` bytes together."""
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
