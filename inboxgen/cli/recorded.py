"""The specs that a command works on when it is given none, or a pattern."""

from __future__ import annotations

import os
from collections.abc import Iterable
from pathlib import Path

import click

from inboxgen.pipeline.workspace import specs_under


def recorded_specs() -> tuple[str, ...]:
    """Return the specs under the working directory that have a lock file. Raises UsageError if there are none."""
    specs = specs_under(Path.cwd())
    if not specs:
        raise click.UsageError("No inboxgen lock file was found under the current directory. Pass the path of a spec.")
    return tuple(specs)


def expand_patterns(arguments: Iterable[str]) -> tuple[str, ...]:
    """Expand wildcards, which Windows shells leave to the program. A pattern without a match stays as it is.

    click's own expansion would also change the values of options, such as a URL that contains `%` or `$`.
    """
    paths: list[str] = []
    for argument in arguments:
        if os.path.lexists(argument):
            paths.append(argument)
            continue
        from glob import glob

        matches = glob(argument)  # noqa: PTH207 - Path.glob rejects an absolute pattern.
        paths += sorted(Path(match).as_posix() for match in matches) or [argument]
    return tuple(paths)
