"""Upgrade the text of a released spec as its errors advise."""

import tempfile
from pathlib import Path

from inboxgen.diagnostics import SpecError
from inboxgen.spec import load


def without_deleted_keys(spec):
    """Delete each line that an error says to delete. The spec must have no other error."""
    if "on_lock_timeout" not in spec and "scoped_sessions" not in spec:
        return spec
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "orders.yaml")
        path.write_text(spec, encoding="utf-8")
        try:
            load(path)
        except SpecError as error:
            assert {found.fix for found in error.diagnostics} == {"delete this line"}, error.diagnostics
            return without_lines(spec, [found.location.line for found in error.diagnostics])
    return spec


def without_lines(text, numbers):
    return "".join(line for number, line in enumerate(text.splitlines(keepends=True), 1) if number not in numbers)
