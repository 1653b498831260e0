"""Create the spec file for `init` and `adopt`."""

from __future__ import annotations

from pathlib import Path

from inboxgen.diagnostics import Diagnostic, Location, RepositoryError
from inboxgen.repository.plan.apply import create


def create_spec(path: Path, text: str, *, fix_if_exists: str) -> None:
    """Write a new spec. Raises RepositoryError if the file exists (R413) or cannot be written (R411)."""
    location = Location(path.as_posix())
    try:
        create(path, text)
    except FileExistsError:
        raise RepositoryError([Diagnostic(location, "R413", "the file already exists", "", fix_if_exists)]) from None
    except OSError as error:
        what = f"cannot write this file: {error.strerror}"
        fix = "check that the directory exists and is writable"
        raise RepositoryError([Diagnostic(location, "R411", what, "", fix)]) from None
