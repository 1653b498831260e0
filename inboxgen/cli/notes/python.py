"""The notes for a project whose Python is older than the generated code needs, or newer than inboxgen's."""

import sys
from pathlib import Path

from inboxgen.diagnostics.report import printable
from inboxgen.repository.project import project_folders
from inboxgen.repository.python_version import declared_python, oldest_allowed

_OLDEST_SUPPORTED = (3, 11)


def old_python_note(package: Path, spec_folder: Path | None = None, needed: tuple[int, int] = _OLDEST_SUPPORTED) -> str:
    """Return the note for the project around `package`, or an empty string. Only its owner knows what it runs on."""
    declared = declared_python(project_folders(package, spec_folder)[-1])
    oldest = oldest_allowed(declared.constraint) if declared else None
    if declared is None or oldest is None or oldest >= needed:
        return ""
    version = ".".join(map(str, needed))
    return (
        f"note: the generated code needs Python {version} or later, but {declared.file} allows an older one "
        f"(`{printable(declared.constraint)}`): run the application and its migrations on {version} or later\n"
    )


def newer_python_note(package: Path, spec_folder: Path) -> str:
    """Return the note for a project whose syntax the running Python may not parse, or an empty string."""
    declared = declared_python(project_folders(package, spec_folder)[-1])
    oldest = oldest_allowed(declared.constraint) if declared else None
    if oldest is None or oldest <= sys.version_info[:2]:
        return ""
    return (
        "note: inboxgen runs on an older Python than your project, so it skips files with newer syntax: "
        f"reinstall it with `--python {oldest[0]}.{oldest[1]}`\n"
    )
