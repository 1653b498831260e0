"""Recognize Flask-Alembic, which has no env.py and keeps its revisions directly in the script directory."""

import re
from pathlib import Path

from inboxgen.repository.project import project_folders, source_files
from inboxgen.repository.reading import search_text
from inboxgen.spec.paths import absolute

_IMPORTS_EXTENSION = re.compile(r"^\s*(?:lazy )?(?:from|import) flask_alembic\b", re.MULTILINE)


def extension_module(root: Path) -> Path | None:
    """Return the first module that imports Flask-Alembic in the project around `root`."""
    modules = source_files(project_folders(absolute(root))[-1])
    return next((path for path in modules if _IMPORTS_EXTENSION.search(search_text(path))), None)
