"""Reads a spec file, and reports I/O errors, invalid encodings and invisible characters."""

import codecs
import re
from pathlib import Path

from inboxgen.spec.characters import describe
from inboxgen.spec.report import Position, Report

MAX_SPEC_BYTES = 1_000_000
"""For comparison, a spec with 1,000 consumers has about 53,000 bytes."""

# Control characters except tab and newlines, bidirectional controls, Unicode line separators, the byte order mark and
# noncharacters.
_INVISIBLE = re.compile(
    "[\x00-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f\u200e\u200f\u202a-\u202e\u2066-\u2069\u2028\u2029\ufeff\ufffe\uffff]"
)
_LINE_BREAKS = "\v\x85\u2028\u2029"


def read(path: Path, report: Report) -> str | None:
    """Return the file's text with LF line endings and no byte order mark, or None after reporting an error."""
    data = _read_bytes(path, report)
    if data is None:
        return None
    text = _decode(data.removeprefix(codecs.BOM_UTF8), report)
    if text is None:
        return None
    text = text.replace("\r\n", "\n").replace("\r", "\n")
    report.lines = text.split("\n")
    return text if _check_characters(report) else None


def _read_bytes(path: Path, report: Report) -> bytes | None:
    try:
        if path.is_file():
            with path.open("rb") as file:
                data = file.read(MAX_SPEC_BYTES + 1)
            if len(data) <= MAX_SPEC_BYTES:
                return data
            report.file(
                "E117",
                f"the file exceeds the limit of {MAX_SPEC_BYTES:,} bytes",
                fix="check that the path points to a spec",
            )
        elif path.is_dir():
            report.file("E102", "the path is a directory", fix="pass the path of the spec file")
        elif path.exists():
            report.file("E102", "the path is not a regular file", fix="pass the path of the spec file")
        else:
            report.file("E101", "no such file", fix="check the path, or save the spec that `inboxgen --help` shows")
    except (OSError, ValueError) as error:
        reason = error.strerror if isinstance(error, OSError) and error.strerror else str(error)
        report.file("E102", f"cannot read the file: {reason}", fix="check the path and its permissions")
    return None


def _decode(data: bytes, report: Report) -> str | None:
    if data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        report.file("E103", "the file is encoded as UTF-16, not UTF-8", fix="save the file as UTF-8")
        return None
    try:
        return data.decode()
    except UnicodeDecodeError as error:
        before = data[: error.start].decode()
        report.lines = data.decode(errors="replace").splitlines()
        position = Position(before.count("\n") + 1, len(before) - before.rfind("\n"))
        report.at(position, "E103", f"byte 0x{data[error.start]:02X} is not valid UTF-8", fix="save the file as UTF-8")
        return None


def _check_characters(report: Report) -> bool:
    """Report invisible characters, and return True if there are none."""
    clean = True
    for number, line in enumerate(report.lines, 1):
        match = _INVISIBLE.search(line)
        if match:
            clean = False
            report.lines[number - 1] = _INVISIBLE.sub("\ufffd", line)
            report.at(
                Position(number, match.start() + 1),
                "E104",
                f"invisible character {describe(match[0])} is not allowed",
                why="it can make the spec look different in review from how it is parsed",
                fix="replace it with an ordinary line break" if match[0] in _LINE_BREAKS else "remove it",
            )
    return clean
