"""Find a circular import between the package and the module of `app.metadata`, without executing either."""

import ast
from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import accumulate

from inboxgen.diagnostics import Location
from inboxgen.model import Inbox
from inboxgen.repository.reading import search_text
from inboxgen.repository.syntax import parse_or_empty
from inboxgen.repository.tree import Repository


def circular_import(inbox: Inbox, repository: Repository) -> Location | None:
    """Return the statement that fails if a process imports the package before the application."""
    if not inbox.app_metadata:
        return None
    return next(_Importer(inbox, repository).failures(inbox.module), None)


@dataclass
class _Importer:
    """Follows the unconditional top-level imports in Python's order, except lazy ones."""

    inbox: Inbox
    repository: Repository
    started: set[str] = field(default_factory=set)
    is_inbox_loading: bool = False

    def failures(self, module: str) -> Iterator[Location]:
        """Yield each statement that needs a name from the package while it is still loading."""
        for name in accumulate(module.split("."), lambda parent, child: f"{parent}.{child}"):
            if name in self.started:
                continue
            self.started.add(name)
            if name == self.inbox.module:
                self.is_inbox_loading = True
                yield from self.failures(self.inbox.app_metadata.partition(":")[0])
                self.is_inbox_loading = False
            elif not self._is_in_inbox(name):
                stem = self.inbox.import_root / name.replace(".", "/")
                yield from self._failures_in(f"{stem}/__init__.py", package=name)
                yield from self._failures_in(f"{stem}.py", package=name.rpartition(".")[0])

    def _failures_in(self, path: str, package: str) -> Iterator[Location]:
        for statement in parse_or_empty(search_text(self.repository.locate(path))).body:
            if isinstance(statement, ast.Import) and not statement.is_lazy:
                for alias in statement.names:
                    yield from self.failures(alias.name)
            elif isinstance(statement, ast.ImportFrom) and not statement.is_lazy:
                parent = package.rsplit(".", statement.level - 1)[0] if statement.level else ""
                source = ".".join(filter(None, (parent, statement.module)))
                for alias in statement.names:
                    # Python can import a submodule that is still loading.
                    if self.is_inbox_loading and self._is_in_inbox(source) and alias.name != "models":
                        yield Location(self.repository.shown(path), statement.lineno, 1)
                    if source:
                        yield from self.failures(f"{source}.{alias.name}")

    def _is_in_inbox(self, module: str) -> bool:
        return f"{module}.".startswith(f"{self.inbox.module}.")
