"""Create the spec file for `init` and `adopt`."""

from pathlib import Path

import click

from inboxgen.cli.output import print_message
from inboxgen.diagnostics import Diagnostic, Location, RepositoryError
from inboxgen.repository.lock.pairing import YAML_SUFFIXES
from inboxgen.repository.plan.apply import create


def create_spec(path: Path, text: str, *, fix_if_exists: str) -> None:
    """Write a new spec. Raises RepositoryError if the file exists (R413) or cannot be written (R411)."""
    if path.is_dir():
        raise click.UsageError(f"{path.as_posix()!r} is a directory. Pass the path of a new file, such as orders.yaml.")
    location = Location(path.as_posix())
    try:
        create(path, text)
    except FileExistsError:
        raise RepositoryError([Diagnostic(location, "R413", "the file already exists", "", fix_if_exists)]) from None
    except OSError as error:
        what = f"cannot write this file: {error.strerror}"
        fix = "check that the directory exists and is writable"
        raise RepositoryError([Diagnostic(location, "R411", what, "", fix)]) from None
    if path.suffix.lower() not in YAML_SUFFIXES:
        print_message(f"warning: {path.name!r} is a YAML file, so its name should end in .yaml\n")
