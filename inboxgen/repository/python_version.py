"""Read which versions of Python a project declares."""

import re
from pathlib import Path
from typing import NamedTuple

from inboxgen.repository.project import read_section
from inboxgen.repository.reading import search_text

_SETTINGS = (
    ("pyproject.toml", "project", "requires-python"),
    ("pyproject.toml", "tool.poetry.dependencies", "python"),
    ("setup.cfg", "options", "python_requires"),
    ("Pipfile", "requires", "python_version"),
    ("Pipfile", "requires", "python_full_version"),
)
_SETUP_ARGUMENT = re.compile(r"""^[^#\n]*\bpython_requires\s*=\s*["']([^"'\n]+)["']""", re.MULTILINE)
_CLAUSE = re.compile(r"(?P<operator>[<>=!~^]*)\s*(?<![\w.])(?P<major>[0-9])(?:\.(?P<minor>[0-9]{1,2}))?\b")
_ANY_VERSION = (0, 0)


class DeclaredPython(NamedTuple):
    """A constraint such as `>=3.9` or Poetry's `^3.9`, and the name of the file that has it."""

    constraint: str
    file: str


def declared_python(project: Path) -> DeclaredPython | None:
    """Return the project's constraint on Python, if it has one."""
    for file, section, key in _SETTINGS:
        constraint = (read_section(project / file, section) or {}).get(key)
        if isinstance(constraint, str):
            return DeclaredPython(constraint, file)
    found = _SETUP_ARGUMENT.search(search_text(project / "setup.py"))
    return DeclaredPython(found[1], "setup.py") if found else None


def oldest_allowed(constraint: str) -> tuple[int, int] | None:
    """Return the major and minor version of a constraint's lower bound, or None if it is not understood."""
    if constraint.strip() == "*":
        return _ANY_VERSION
    bounds = []
    for alternative in re.split(r"\|+", constraint):
        clauses = list(_CLAUSE.finditer(alternative))
        if not clauses:
            return None
        lower = (clause for clause in clauses if not clause["operator"].startswith(("<", "!")))
        versions = ((int(clause["major"]), int(clause["minor"] or 0)) for clause in lower)
        bounds.append(max(versions, default=_ANY_VERSION))
    return min(bounds)
