"""Builds the delivery that a transport would pass on, from the `decode` arguments."""

import os
import re
import sys
from argparse import ArgumentParser, ArgumentTypeError, Namespace
from collections.abc import Mapping
from pathlib import Path

from ..support.command_results import UsageError
from ..support.text import printable
from .delivery import Delivery
from .envelope import Envelope
from .kafka_records import record_headers

_FILE_HELP = "the message's body, or - for standard input"


class Sample:
    """A sample message that has a body and headers."""

    def __init__(self, *, lowers_names: bool = False) -> None:
        self._lowers_names = lowers_names  # of headers, as a web framework does

    def add_arguments(self, parser: ArgumentParser) -> None:
        """Add the arguments that describe the message."""
        self._add_body(parser)
        _add_pairs(parser, "--header", "a header")

    def read(self, options: Namespace) -> Delivery:
        """Read the file, and return the delivery."""
        body = _read_body(options.file)
        headers = self._headers(options)
        return Delivery.of(Envelope(body, tuple(headers.items())), headers)

    def _add_body(self, parser: ArgumentParser) -> None:
        parser.add_argument("file", metavar="FILE", help=_FILE_HELP)

    def _headers(self, options: Namespace) -> dict[str, object]:
        if self._lowers_names:
            return {name.lower(): value for name, value in options.header}
        return dict(options.header)


class BrokerSample(Sample):
    """A sample message that also has a broker's `properties`.

    `key_properties` are those that the transport puts among the headers, for the key.
    `defaults` has values for those that the arguments leave out.
    """

    def __init__(
        self,
        properties: tuple[str, ...],
        *,
        key_properties: tuple[str, ...] = (),
        defaults: Mapping[str, object] | None = None,
        lowers_names: bool = False,
    ) -> None:
        super().__init__(lowers_names=lowers_names)
        self._properties = properties
        self._key_properties = key_properties
        self._defaults = dict(defaults or {})

    def add_arguments(self, parser: ArgumentParser) -> None:
        """Add the arguments that describe the message."""
        super().add_arguments(parser)
        known = ", ".join(self._properties)
        _add_pairs(parser, "--property", f"a broker property ({known})")

    def read(self, options: Namespace) -> Delivery:
        """Read the file, and return the delivery."""
        body = _read_body(options.file)
        properties: dict[str, object] = {}
        for name, value in options.property:
            if name not in self._properties:
                known = ", ".join(self._properties)
                raise UsageError(f"unknown property {name!r}. Use one of: {known}")
            properties[name] = value
        in_key = {
            name: properties[name]
            for name in self._key_properties
            if name in properties
        }
        envelope = Envelope(body, tuple(options.header), self._defaults | properties)
        return Delivery.of(envelope, self._defaults | self._headers(options) | in_key)


class KafkaSample(BrokerSample):
    """A sample record, which also has a key."""

    def add_arguments(self, parser: ArgumentParser) -> None:
        """Add the arguments that describe the record."""
        super().add_arguments(parser)
        parser.add_argument(
            "--record-key",
            type=os.fsencode,
            metavar="TEXT",
            help="the Kafka record's key",
        )

    def read(self, options: Namespace) -> Delivery:
        """Read the file, and return the delivery."""
        delivery = super().read(options)
        envelope = delivery.envelope._replace(key=options.record_key)
        if options.tombstone:
            envelope = envelope._replace(body=None)
        return Delivery.of(envelope, {**delivery.headers, **record_headers(envelope)})

    def _add_body(self, parser: ArgumentParser) -> None:
        body = parser.add_mutually_exclusive_group(required=True)
        body.add_argument("file", nargs="?", metavar="FILE", help=_FILE_HELP)
        body.add_argument(
            "--tombstone", action="store_true", help="decode a null value, not a file"
        )


def _add_pairs(parser: ArgumentParser, flag: str, meaning: str) -> None:
    parser.add_argument(
        flag,
        action="append",
        default=[],
        type=_pair,
        metavar="NAME=VALUE",
        help=f"{meaning}; can be repeated",
    )


def _pair(text: str) -> tuple[str, str]:
    # Providers' delivery logs show headers as `Name: value`.
    match = re.fullmatch("([^=]+?)(?:=|: )(.*)", text, re.DOTALL)
    if match is None:
        raise ArgumentTypeError(f"expected NAME=VALUE, got {text!r}")
    return match[1], match[2]


def _read_body(file: str | None) -> bytes:
    if file is None:  # a tombstone
        return b""
    try:
        return _read_standard_input() if file == "-" else Path(file).read_bytes()
    except OSError as error:
        raise UsageError(f"cannot read {printable(file)}: {error.strerror}") from None


def _read_standard_input() -> bytes:
    if hasattr(sys.stdin, "buffer"):
        return sys.stdin.buffer.read()
    # A program has replaced the input with a stream such as io.StringIO.
    return sys.stdin.read().encode(errors="surrogateescape")
