"""Rejects the values of a key that would make different messages look the same."""

import re
from contextvars import ContextVar
from dataclasses import dataclass
from uuid import UUID

# What Python, Java, JavaScript, Go and .NET write for an id that is missing.
_NIL = UUID(int=0)
_PLACEHOLDERS = {"None", "null", "undefined", "[object Object]", str(_NIL), _NIL.hex}
_PLACEHOLDER_BYTES = {text.encode() for text in _PLACEHOLDERS} | {_NIL.bytes}
_SURROGATE = re.compile(r"[\ud800-\udfff]")
# While this is set, a placeholder id is appended to the list instead of rejected. A
# command sets it to build the key of a message that is already stored.
ACCEPTED = ContextVar[list[object] | None]("accepted_placeholders", default=None)


@dataclass(frozen=True, kw_only=True)
class KeyChecks:
    """A check for each type of key column. The fields describe the inbox's databases.

    A check raises TypeError or ValueError, with the `name` of the field.
    """

    sql_server: bool = False
    pymssql: bool = False
    ignores_trailing_spaces: str = ""  # the name of such a database

    def exact_type(self, name: str, value: object, expected: type) -> None:
        """Require the exact type. Drivers convert similar types inconsistently."""
        if type(value) is not expected:
            raise TypeError(
                f"{name} must be of type {expected.__name__}, not {value!r} "
                f"({type(value).__name__})"
            )

    def only_id(self, name: str, value: str | bytes) -> None:
        """Reject a placeholder, such as "null", in a key that has only one field.

        In a key with several fields, such a value can be legitimate.
        """
        if isinstance(value, bytes):  # A binary id can look like a space.
            is_placeholder = value in _PLACEHOLDER_BYTES
        else:
            is_placeholder = value in _PLACEHOLDERS or value.isspace()
        if not is_placeholder:
            return
        if (accepted := ACCEPTED.get()) is None:
            raise ValueError(
                f"{name} is {value!r}, a placeholder that all messages without an id "
                "would share. Give each message a unique id."
            )
        accepted.append(value)

    def uuid(self, name: str, value: object) -> None:
        """Check a UUID."""
        if not isinstance(value, UUID):
            raise TypeError(
                f"{name} must be a UUID, not {value!r}. Convert it with uuid.UUID()."
            )
        # Messages that share a placeholder id would be discarded as duplicates.
        if value.int == 0:
            raise ValueError(f"{name} is the nil UUID. Give each message a unique id.")

    def string(self, name: str, value: str, max_length: int) -> None:
        """Check a string that is stored as it is."""
        self._text(name, value)
        # SQL Server counts UTF-16 code units.
        length = len(value.encode("utf-16-le")) // 2 if self.sql_server else len(value)
        if not 0 < length <= max_length:
            raise ValueError(
                f"{name} must have 1 to {max_length} characters, got {length}"
            )
        # Some databases cannot store NUL in a string.
        if "\0" in value:
            raise ValueError(f"{name} must not contain a NUL character, got {value!r}")
        # pymssql sends literals, in which T-SQL reads this as a continued line.
        if self.pymssql and ("\\\n" in value or "\\\r\n" in value):
            raise ValueError(
                f"{name} must not contain a backslash before a line break, got "
                f"{value!r}. With pymssql, SQL Server removes both."
            )
        if self.ignores_trailing_spaces and value.endswith(" "):
            raise ValueError(
                f"{name} must not end with a space, got {value!r}. "
                f"{self.ignores_trailing_spaces} ignores trailing spaces when it "
                "compares keys."
            )

    def ascii(self, name: str, value: str, max_length: int) -> None:
        """Check a string that is stored with one byte per character."""
        self.string(name, value, max_length)
        if not value.isascii():
            raise ValueError(
                f"{name} must contain only ASCII characters, got {value!r}"
            )

    def digest(self, name: str, value: str) -> None:
        """Check a string that is stored as its SHA-256 digest, so it has no limit."""
        self._text(name, value)
        if not value:
            raise ValueError(f"{name} is empty. Give each message a unique id.")

    def varying_bytes(self, name: str, value: bytes, max_length: int) -> None:
        """Check bytes of any length up to a limit."""
        self.exact_type(name, value, bytes)
        if not 0 < len(value) <= max_length:
            raise ValueError(
                f"{name} must have 1 to {max_length} bytes, got {len(value)}"
            )
        if self.sql_server and value.endswith(b"\0"):
            raise ValueError(
                f"{name} must not end with a zero byte, got {value!r}. "
                "SQL Server ignores trailing zero bytes when it compares keys."
            )

    def fixed_bytes(self, name: str, value: bytes, length: int) -> None:
        """Check bytes of one length."""
        self.exact_type(name, value, bytes)
        if len(value) != length:
            raise ValueError(
                f"{name} must have exactly {length} bytes, got {len(value)}"
            )

    def bigint(self, name: str, value: int) -> None:
        """Check an integer."""
        self.exact_type(name, value, int)
        if not -(2**63) <= value < 2**63:
            raise ValueError(f"{name} must be a signed 64-bit integer, got {value}")

    def position(self, name: str, value: int) -> None:
        """Check a partition or offset, and reject librdkafka's sentinels like -1001."""
        self.exact_type(name, value, int)
        if not 0 <= value < 2**63:
            raise ValueError(f"{name} must be between 0 and 2**63 - 1, got {value}")

    def _text(self, name: str, value: str) -> None:
        self.exact_type(name, value, str)
        # JSON allows these, but no driver can encode them.
        if not value.isascii() and _SURROGATE.search(value):
            raise ValueError(f"{name} must not contain a lone surrogate, got {value!r}")
