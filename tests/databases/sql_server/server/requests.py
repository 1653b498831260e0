"""Decode TDS 7.4 requests."""

import struct
from datetime import datetime, timedelta
from io import BytesIO
from uuid import UUID

_PROCEDURES = {10: "sp_executesql", 11: "sp_prepare", 12: "sp_execute", 13: "sp_prepexec", 15: "sp_unprepare"}
_NEXT_CALL = b"\xff"
_UNIQUEIDENTIFIER = 0x24
_INTEGER = 0x26
_DATETIME2 = 0x2A
_DATETIMEOFFSET = 0x2B
_BIT = 0x68
# The encodings of varbinary, varchar, char and nvarchar, and of image, text and ntext.
_VARIABLE_TYPES = {0xA5: None, 0xA7: "cp1252", 0xAF: "cp1252", 0xE7: "utf-16-le"}
_LEGACY_TYPES = {0x22: None, 0x23: "cp1252", 0x63: "utf-16-le"}


def login_database(body):
    offset, length = struct.unpack_from("<HH", body, 68)
    return body[offset : offset + 2 * length].decode("utf-16-le")


class Request(BytesIO):
    """A request's body, positioned after its headers."""

    def __init__(self, body):
        super().__init__(body)
        self.seek(self.integer(4))

    def integer(self, size):
        return int.from_bytes(self.read(size), "little", signed=size > 1)

    def calls(self):
        """Yield the name and arguments of each remote procedure call."""
        separator = _NEXT_CALL
        while separator and self.tell() < len(self.getvalue()):
            length = self.integer(2)
            name = _PROCEDURES[self.integer(2)] if length == -1 else self.read(2 * length).decode("utf-16-le")
            self.read(2)  # options
            arguments = []
            while (separator := self.read(1)) not in (b"", _NEXT_CALL):
                self.read(2 * separator[0] + 1)  # the parameter's name and flags
                arguments.append(self._value())
            yield name, arguments

    def _value(self):
        kind = self.integer(1)
        if kind in _VARIABLE_TYPES:
            return self._string(_VARIABLE_TYPES[kind], length_size=2)
        if kind in _LEGACY_TYPES:
            return self._string(_LEGACY_TYPES[kind], length_size=4)
        size_or_scale = self.integer(1)
        data = self.read(self.integer(1))
        if not data:
            return None
        if kind in (_INTEGER, _BIT):
            return int.from_bytes(data, "little", signed=len(data) > 1)
        if kind == _UNIQUEIDENTIFIER:
            return str(UUID(bytes_le=data))
        if kind == _DATETIMEOFFSET:  # A datetime2 in UTC, followed by the offset.
            kind, data = _DATETIME2, data[:-2]
        if kind == _DATETIME2:
            seconds = int.from_bytes(data[:-3], "little") / 10**size_or_scale
            return str(datetime.min + timedelta(int.from_bytes(data[-3:], "little"), seconds))
        raise NotImplementedError(f"parameter type {kind:#x}")

    def _string(self, encoding, length_size):
        is_chunked = self.integer(length_size) == -1 and length_size == 2
        if encoding:
            self.read(5)  # collation
        length = self.integer(8 if is_chunked else length_size)
        if length == -1:
            return None
        data = b"".join(iter(lambda: self.read(self.integer(4)), b"")) if is_chunked else self.read(length)
        return data.decode(encoding) if encoding else data
