"""Find the `_core` folder among a tree's files, and anything in it that does not belong there."""

import posixpath
from collections.abc import Collection, Iterable, Iterator

from inboxgen.names import CORE_ATTRIBUTES
from inboxgen.repository.tree import Repository


def core_folders(paths: Iterable[str]) -> list[str]:
    """Return the `_core` folders of these generated files. A package that moves has an old and a new one."""
    return [posixpath.dirname(path) for path in paths if path.endswith(f"/{CORE_ATTRIBUTES}")]


def foreign_modules(paths: Collection[str], repository: Repository) -> Iterator[str]:
    """Yield the Python files in `_core` that are not among `paths`. Reviewers would not see them."""
    for folder in core_folders(paths):
        location = repository.locate(folder)
        depth = len(location.parts)  # `relative_to` would take longer than the search.
        found = ("/".join((folder, *module.parts[depth:])) for module in location.rglob("*.py"))
        yield from sorted(path for path in found if path not in paths)
