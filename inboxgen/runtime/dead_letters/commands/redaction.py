"""Hides the values of chosen fields, for `dead-letters show --redact`."""

from collections.abc import Iterable
from typing import Any

from ...cli import exact_json


class Redactor:
    """Hides fields at any depth, ignoring case, and tracks which it did not find."""

    def __init__(self, fields: Iterable[str]) -> None:
        self._fields = {field.casefold() for field in fields}
        self.not_found = set(self._fields)

    def decode(self, content: bytes) -> object:
        """Parse JSON and hide the fields. Return other content as a string."""
        try:
            value = exact_json.loads(content)
            return self._redact(value) if self._fields else value
        except (ValueError, RecursionError):
            if self._fields:
                return "(redacted entirely, because it is not valid JSON)"
        return content.decode(errors="backslashreplace")

    def _redact(self, value: Any) -> object:
        match value:
            case {**fields}:
                return {
                    name: self._redact_field(str(name), item)
                    for name, item in fields.items()
                }
            case [*items]:
                return [self._redact(item) for item in items]
            case str() if value.lstrip().startswith(("{", "[", '"')):
                return self._redact_embedded(value)
            case _:
                return value

    def _redact_field(self, name: str, value: object) -> object:
        if name.casefold() not in self._fields:
            return self._redact(value)
        self.not_found.discard(name.casefold())
        return "(redacted)"

    def _redact_embedded(self, text: str) -> str:
        """Redact JSON that an envelope, such as that of SNS, holds in a string."""
        try:
            return exact_json.dumps(
                self._redact(exact_json.loads(text)), ensure_ascii=False
            )
        except ValueError:
            has_name = any(field in text.casefold() for field in self._fields)
            has_escapes = "\\u" in text or "\\/" in text  # They can spell a name.
            return "(redacted)" if has_name or has_escapes else text
