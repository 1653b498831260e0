"""Recognize inboxgen's lock files, and find the spec of each, even if the lock file is damaged."""

import os
import re
from pathlib import Path

from inboxgen.repository.lock.file import HEADER
from inboxgen.repository.reading import UnreadableFileError, read_text, search_text, warn_of_skipped
from inboxgen.repository.tree import is_third_party

YAML_SUFFIXES = (".yaml", ".yml")
_RECORDED_SPEC = re.compile(r'^spec spec_path="(.+)"$', re.MULTILINE)
_INBOX_SETTING = re.compile(r"""(^|[{,])\s*["']?inbox["']?\s*:""", re.MULTILINE)


def is_lock(path: Path) -> bool:
    """Return whether a path is a lock file of inboxgen, and not of another tool."""
    if not _is_lock_file(path):
        return False
    try:
        return read_text(path, limit=len(HEADER) + 1).removesuffix("\n") == HEADER
    except UnreadableFileError as error:
        return _has_spec(error)


def is_foreign_lock(path: Path) -> bool:
    """Return whether a lock file is another tool's: it lacks our header, and no spec has its name."""
    if not _is_lock_file(path):
        return False
    try:
        return HEADER not in read_text(path) and spec_with_name_of(path) is None
    except UnreadableFileError as error:
        return not _has_spec(error)


def _is_lock_file(path: Path) -> bool:
    return path.suffix == ".lock" and os.path.isfile(path)  # noqa: PTH113 - Path.is_file raises for a long name.


def _has_spec(unreadable_lock: UnreadableFileError) -> bool:
    """Return whether an unreadable lock file has a spec, whose command then fails. Otherwise, warn of it."""
    if spec_with_name_of(unreadable_lock.path):
        return True
    warn_of_skipped(unreadable_lock)
    return False


def spec_with_name_of(lock: Path) -> Path | None:
    """Return the file with a lock file's name that sets `inbox`. A YAML suffix is no proof: buf.lock has buf.yaml."""
    candidates = map(lock.with_suffix, (*YAML_SUFFIXES, ".json", ""))
    return next((path for path in candidates if _INBOX_SETTING.search(search_text(path))), None)


def locks_under(root: Path) -> list[Path]:
    """Return the sorted lock files under `root`, skipping hidden directories and virtual environments."""
    found = []
    for folder, names, files in os.walk(root):
        here = Path(folder)
        names[:] = [name for name in names if not is_third_party(here / name)]
        found += [here / name for name in files if name.endswith(".lock") and is_lock(here / name)]
    return sorted(found)


def spec_next_to(lock: Path) -> Path | None:
    """Return the file with a lock file's name and a YAML suffix, or else with the suffix that it records."""
    if not is_lock(lock):
        return None
    recorded = [Path(name).suffix for name in _RECORDED_SPEC.findall(search_text(lock))]
    return next(filter(os.path.isfile, map(lock.with_suffix, (*YAML_SUFFIXES, *recorded))), None)
