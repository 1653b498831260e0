"""Print results to stdout and messages to stderr."""

import errno
import io
import os
import sys
from collections.abc import Sequence
from typing import TextIO

import click

from inboxgen.diagnostics import Notice
from inboxgen.diagnostics.report import Format, annotate_notices, format_notices

format_option = click.option(
    "--format",
    "output_format",
    type=click.Choice([choice.value for choice in Format]),
    default="text",
    help="Output format (default: text).",
)


def is_terminal(stream: TextIO) -> bool:
    """Return whether a stream is a terminal. A program's replacement for one may have only `write` and `flush`."""
    return hasattr(stream, "isatty") and stream.isatty()


def has_color(err: bool = False) -> bool:
    """Return whether the stream is a color terminal and NO_COLOR (https://no-color.org) is not set."""
    stream = sys.stderr if err else sys.stdout
    return is_terminal(stream) and not os.environ.get("NO_COLOR") and os.environ.get("TERM") != "dumb"


def use_utf8_when_redirected() -> None:
    """Write the same bytes to a file or pipe on every system, because results include specs, SQL and JSON."""
    if isinstance(sys.stdout, io.TextIOWrapper) and not sys.stdout.isatty():
        sys.stdout.reconfigure(encoding="utf-8", newline="\n")


def print_result(text: str) -> None:
    """Print a command's result to stdout. The caller adds line endings, and color if `has_color` allows it."""
    try:
        click.echo(_encodable(text, sys.stdout), nl=False, color=True)
    except OSError as error:
        if error.errno == errno.EINVAL:  # Windows reports a closed pipe this way.
            raise BrokenPipeError from error
        raise


def print_message(text: str) -> None:
    """Print errors, warnings or next steps to stderr."""
    click.echo(_encodable(text, sys.stderr), nl=False, err=True, color=True)


def print_warnings(warnings: Sequence[Notice], form: Format = Format.TEXT) -> None:
    """Print warnings to stderr. For GitHub, add annotations, because few people read the log of a job that passes."""
    print_message(format_notices(warnings))
    if form is Format.GITHUB:
        print_result(annotate_notices(warnings))


def _encodable(text: str, stream: TextIO) -> str:
    """Escape characters that the stream cannot encode, such as those in a file name that is not UTF-8."""
    encoding = getattr(stream, "encoding", None) or "utf-8"
    return text.encode(encoding, "backslashreplace").decode(encoding)
