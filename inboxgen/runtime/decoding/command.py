"""The `decode` command."""

from argparse import ArgumentParser, Namespace
from contextlib import suppress
from datetime import datetime
from typing import Any

from ..cli.command import OfflineCommand
from ..support.command_results import CommandResult
from ..support.text import error_text, printable
from .decoder import Decoder
from .errors import Undecodable
from .items import Item
from .samples import Sample
from .values import field_names

_Report = dict[str, object]


class Decode(OfflineCommand):
    """Decodes a sample. `suggests_headers` is for paths that only --header can fill."""

    name = "decode"
    help = "show how a sample message is decoded"
    description = """\
Print the key, type and fields of a sample message, or why it cannot be decoded.

No handler runs, and no database or broker is needed.
Exits with 1 if a consumer cannot decode the sample.
"""

    def __init__(
        self,
        decoder: Decoder[object],
        sample: Sample,
        *,
        suggests_headers: bool = False,
    ) -> None:
        self._decoder = decoder
        self._sample = sample
        self._suggests_headers = suggests_headers

    def add_arguments(self, parser: ArgumentParser) -> None:
        """Add the command's arguments."""
        self._sample.add_arguments(parser)
        parser.add_argument(
            "--consumer",
            choices=list(self._decoder.readers),
            help="decode for this consumer only",
        )
        parser.add_argument(
            "--json", action="store_true", help="print the result as JSON"
        )

    def run(self, options: Namespace) -> CommandResult:
        """Decode each message in the file for each consumer."""
        delivery = self._sample.read(options)
        consumers = (
            [options.consumer] if options.consumer else list(self._decoder.readers)
        )
        try:
            items = self._decoder.items_of(delivery)
        except Exception as error:
            reports = [self._describe_error(error)]
        else:
            reports = [
                self._decode(consumer, item, index)
                for index, item in enumerate(items)
                for consumer in consumers
            ]
        text = (
            "\n\n".join(map(self._format, reports)) or "The delivery has no messages."
        )
        has_errors = any("error" in report for report in reports)
        return CommandResult(reports, text, ok=not has_errors)

    def _decode(self, consumer: str, item: Item, index: int) -> _Report:
        """Report as much as can be read before the first error."""
        decoder = self._decoder
        report: _Report = {"consumer": consumer, "item": index}
        try:
            if decoder.types_of:
                with suppress(Undecodable):  # raised again if the consumer needs a type
                    report["type"] = ", ".join(decoder.types_of(item))
            if decoder.ignored_types(consumer, item):
                return report | {"outcome": "ignored"}
            report["key"] = _as_data(decoder.key_of_sample(item))
            message = decoder.readers[consumer](item)
            report["message"] = type(message).__name__
            report["fields"] = _as_data(message)
        except Exception as error:
            report |= self._describe_error(error)
        return report

    def _describe_error(self, error: Exception) -> _Report:
        if not isinstance(error, Undecodable):
            return {"error": f"{type(error).__name__}: {error_text(error)}"}
        report: _Report = {"error": error_text(error)}
        if error.path:
            report["path"] = error.path
        root, _, name = error.path.partition(".")
        if error.found is not None:
            with suppress(RecursionError):
                report["found"] = printable(repr(error.found), limit=200)
        elif root == "header" and self._suggests_headers:
            report["hint"] = f"pass it with --header {name}=VALUE"
        return report

    def _format(self, report: dict[str, Any]) -> str:
        lines: list[str] = []
        for label, value in report.items():
            match value:
                case {**fields}:
                    lines.append(f"{label}:")
                    lines += [f"  {name}: {fields[name]!r}" for name in fields]
                case _ if label != "item" or self._decoder.format.has_items:
                    lines.append(f"{label}: {value}")
                case _:  # A delivery has only one item, so its index is left out.
                    pass
        return "\n".join(map(printable, lines))


def _as_data(value: Any) -> object:
    """Convert a value to JSON types. Decimals and times become exact strings."""
    if names := field_names(value):
        return {name: _as_data(getattr(value, name)) for name in names}
    match value:
        case None | str() | int() | float():
            return value
        case datetime():
            return value.isoformat()
        case {**fields}:
            return {str(name): _as_data(fields[name]) for name in fields}
        case [*elements]:
            return [_as_data(element) for element in elements]
        case _:
            return str(value)
