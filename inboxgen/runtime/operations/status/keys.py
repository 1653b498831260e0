"""Parses the arguments that select a message, and formats keys in the same notation."""

from argparse import ArgumentParser, ArgumentTypeError, Namespace
from collections.abc import Callable, Mapping
from typing import NamedTuple
from uuid import UUID

from ...inbox.definition import Key
from ...support.command_results import UsageError
from ...support.placeholders import accepting_placeholders


def _parse_hex(text: str) -> bytes:
    try:
        return bytes.fromhex(text)
    except ValueError:
        raise ArgumentTypeError(
            f"{text!r} is not valid hexadecimal. Use two digits per byte, as in 00ff."
        ) from None


_PARSERS: dict[str, Callable[[str], object]] = {
    "uuid": UUID,
    "bigint": int,
    "bytes": _parse_hex,
}
_NOTATIONS = {"bytes": ", in hexadecimal", "digest": ", as received (not its hash)"}


class KeyField(NamedTuple):
    """A field of the message key. Its argument is an option if it has a default."""

    name: str
    column: str
    kind: str  # Its type in the spec, without a length.
    default: str | None = None

    @property
    def destination(self) -> str:
        """The name of its value among the parsed options."""
        return f"key_{self.name}"

    def add_argument(self, parser: ArgumentParser) -> None:
        """Add the field's argument."""
        parse = _PARSERS.get(self.kind, str)
        notation = _NOTATIONS.get(self.kind, "")
        text = f"the {self.name} field of the message key{notation}"
        if self.default:
            parser.add_argument(
                "--" + self.name.replace("_", "-"),
                dest=self.destination,
                type=parse,
                metavar=self.name.upper(),
                default=self.default,
                help=f"{text} (default: %(default)s)",
            )
        else:
            parser.add_argument(
                self.destination, type=parse, metavar=self.name.upper(), help=text
            )


class KeyArguments:
    """The arguments for the fields of a message key.

    Without a `key_class`, the values are taken as the table stores them. That lets the
    commands accept a `kafka:` fallback id, which MessageKey rejects.
    """

    def __init__(
        self, *fields: KeyField, key_class: Callable[..., Key] | None = None
    ) -> None:
        self._fields = fields
        self._key_class = key_class
        self._digests = [field for field in fields if field.kind == "digest"]

    def add_to(self, parser: ArgumentParser) -> None:
        """Add one argument for each field."""
        for field in self._fields:
            field.add_argument(parser)
        if self._digests and self._key_class:
            parser.add_argument(
                "--hashed",
                action="store_true",
                help="`digest` fields are given as their stored hash, in hexadecimal",
            )

    def parse(self, options: Namespace) -> dict[str, object]:
        """Return the key's values by column name, as the table stores them."""
        given = {field: vars(options)[field.destination] for field in self._fields}
        if self._key_class is None:
            return {field.column: value for field, value in given.items()}
        try:
            with accepting_placeholders():
                key = self._key_class(
                    **{field.name: value for field, value in given.items()}
                )
        except ValueError as error:
            raise UsageError(str(error)) from None
        columns = key.columns()
        if self._digests and options.hashed:
            try:
                for field in self._digests:
                    columns[field.column] = bytes.fromhex(given[field])
            except ValueError as error:
                raise UsageError(
                    f"--hashed needs hexadecimal values: {error}"
                ) from None
        return columns

    def format(self, key: Mapping[str, object]) -> dict[str, str]:
        """Convert column values to the arguments that `parse` reads, by field."""
        values = {field.name: key[field.column] for field in self._fields}
        return {
            name: value.hex() if isinstance(value, bytes) else str(value)
            for name, value in values.items()
        }
