"""Formats and prints what commands report."""

import sys
from collections.abc import Mapping, Sequence
from datetime import datetime

from ..text import printable
from . import exact_json
from .results import CommandResult


def print_result(result: CommandResult, *, as_json: bool) -> None:
    """Write a command's result to standard output."""
    if as_json:
        print(exact_json.dumps(result.data, indent=2))
    elif result.raw is not None:
        sys.stdout.buffer.write(result.raw)
    else:
        print(result.text)


def show_progress(line: str) -> None:
    """Replace the progress line, if standard error is a terminal."""
    if sys.stderr.isatty():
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
    if isinstance(value, int):
        return f"{value:,}"
    return "-" if value is None else printable(value)
