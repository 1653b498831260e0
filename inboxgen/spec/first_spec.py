"""Decides whether `new` can complete a spec that has no `inbox`. The hints must agree with `new` on that."""

import os
import re
import stat
from pathlib import Path
from typing import NamedTuple

from inboxgen.names import snake_case
from inboxgen.spec.formats import INBOX
from inboxgen.spec.reading import read
from inboxgen.spec.report import Report
from inboxgen.spec.source import parse


class Completion(NamedTuple):
    """A first spec's whole text once it is complete, and the settings that were added to it."""

    text: str
    settings: tuple[str, ...]


def name_from_file(path: Path) -> str:
    """Derive an inbox name from the file name, or return an empty string if that gives no valid one."""
    name = snake_case(path.stem)
    is_yaml_literal = name in ("true", "false", "null")
    return name if re.fullmatch(INBOX.pattern, name) and not is_yaml_literal else ""


def indentation(path: Path) -> str:
    """Return the spaces before a spec's first key. A spec that was copied from `--help` has some."""
    first_key = re.search(r"^( *)[^\s#%-]", read(path, Report(path.as_posix())) or "", re.MULTILINE)
    return first_key[1] if first_key else ""


def completion_obstacle(path: Path) -> str:
    """Return the reason why `new` cannot append settings to a spec, or an empty string if it can."""
    if os.path.lexists(path.with_suffix(".lock")):
        return "this spec already has a lock file"
    if not name_from_file(path):
        return "the file's name is not a valid inbox name"
    if not _can_be_continued(path):
        return "another line would be invalid or change a value, as in JSON"
    if path.is_symlink():  # Other projects may share the target.
        return "the file is a symbolic link"
    # A read-only file could still be replaced, and root has access to any file.
    if not (os.access(path, os.W_OK) and path.stat().st_mode & stat.S_IWUSR):
        return "the file is read-only"
    return ""


def _can_be_continued(path: Path) -> bool:
    """Return whether an appended setting is read as one, and leaves the other values as they are."""
    text = read(path, Report(path.as_posix())) or ""
    continued = f"{text}\n{indentation(path)}appended: true\n"
    before, after = (parse(variant, Report(path.as_posix(), variant.split("\n"))) for variant in (text, continued))
    # A spec that cannot be parsed gets its own error, and nothing shows yet that it needs a hand-written `inbox`.
    return before is None or after == before | {"appended": True}
