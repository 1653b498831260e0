"""Formats and prints what commands report."""

import errno
import io
import os
import sys
from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import IO, AnyStr

from ..support import exact_json
from ..support.command_results import CommandResult
from ..support.text import printable


def escape_unencodable_output() -> None:
    """Make standard output escape what its encoding lacks, as standard error does.

    Windows uses a code page for a file or pipe. This also covers what handlers print.
    """
    stdout = sys.stdout
    if isinstance(stdout, io.TextIOWrapper):
        stdout.reconfigure(errors="backslashreplace")


def print_result(result: CommandResult, *, as_json: bool) -> None:
    """Write a command's result to standard output."""
    if result.is_printed:
        return
    if as_json:
        write_now(sys.stdout, exact_json.dumps(result.data, indent=2) + "\n")
    elif result.raw is not None:
        _print_bytes(result.raw)
    else:
        write_now(sys.stdout, result.text + "\n")


def _print_bytes(content: bytes) -> None:
    if hasattr(sys.stdout, "buffer"):
        write_now(sys.stdout.buffer, content)
    else:
        # A program has redirected the output to a stream such as io.StringIO. It can
        # restore the exact bytes by encoding the text with the same error handler.
        write_now(sys.stdout, content.decode(errors="surrogateescape"))


def print_note(line: str) -> None:
    """Print a line to standard error, unless its reader is gone."""
    write_now(sys.stderr, line + "\n")


def write_now(stream: IO[AnyStr] | None, content: AnyStr) -> None:
    """Write to a standard stream and flush it, unless its reader is gone."""
    if stream is None:  # The process was started without it.
        return
    try:
        stream.write(content)
        stream.flush()
    except OSError as error:
        # Windows reports a closed pipe, as in `| head`, as an invalid argument.
        if not isinstance(error, BrokenPipeError) and error.errno != errno.EINVAL:
            raise
        _discard_output(stream)


def _discard_output(stream: IO[AnyStr]) -> None:
    """Discard a closed pipe's further output, or Python's flush at exit would fail."""
    try:
        descriptor = stream.fileno()
    except (AttributeError, io.UnsupportedOperation):  # The stream is not a file.
        return
    null_device = os.open(os.devnull, os.O_WRONLY)
    os.dup2(null_device, descriptor)
    os.close(null_device)


def is_terminal(stream: IO[str] | None) -> bool:
    """Return whether a standard stream exists and is a terminal."""
    # A program's replacement for a stream may have only `write` and `flush`.
    return stream is not None and hasattr(stream, "isatty") and stream.isatty()


def show_progress(line: str) -> None:
    """Replace the progress line, if standard error is a terminal."""
    if is_terminal(sys.stderr):
        print(f"\r{line:<60}\r", end="", file=sys.stderr, flush=True)


def driver_message(error: Exception) -> str:
    """Return the driver's message on one line. SQLAlchemy's includes the parameters."""
    return " ".join(str(getattr(error, "orig", error)).split())


def table(rows: Sequence[Mapping[str, object]]) -> str:
    """Format rows that share their keys as a table, with numbers right-aligned."""
    if not rows:
        return ""
    columns: list[list[str]] = []
    for name, first_value in rows[0].items():
        cells = [name, *(_format_cell(row[name]) for row in rows)]
        width = max(len(cell) for cell in cells)
        align = str.rjust if isinstance(first_value, int) else str.ljust
        columns.append([align(cell, width) for cell in cells])
    return "\n".join("  ".join(line).rstrip() for line in zip(*columns, strict=True))


def _format_cell(value: object) -> str:
    if isinstance(value, datetime):
        return f"{value:%Y-%m-%d %H:%M}"
    return "-" if value is None else printable(value)
