"""Support `--squashed` by updating the lock file after the user has squashed their Alembic revisions."""

import ast
from collections.abc import Iterator
from dataclasses import replace
from pathlib import PurePosixPath

from inboxgen.diagnostics import RepositoryError
from inboxgen.model import FileKind
from inboxgen.repository.diagnostics import rejection
from inboxgen.repository.lock.file import NOTHING_EARLIER, Earlier, Entry, Lock
from inboxgen.repository.lock.fingerprint import fingerprint
from inboxgen.repository.reading import read_text
from inboxgen.repository.revisions.graph import AlembicEnvironment
from inboxgen.repository.tree import Presence, Repository


def after_squash(
    lock: Lock | None,
    environment: AlembicEnvironment | None,
    repository: Repository,
    *,
    after: str,
    branch: str,
    spec_name: str,
    spec_path: str,
) -> Lock:
    """Return the lock file without the removed revisions, and with their replacement as its head.

    The replacement is `after` or the only head. Its file remains user-owned. `spec_path` is the path from the command
    line.

    Raises RepositoryError if nothing was squashed (R422) or the replacement cannot be determined (R510 to R512).
    """
    if lock is None or environment is None or not lock.head:
        raise RepositoryError([rejection("R422", spec_name, spec_path, "this inbox has no revision")])
    removed_revisions = {
        _revision_id(entry) for entry in _missing_files(lock, repository) if entry.path.endswith(".py")
    }
    head: str | None = lock.head
    if head not in environment.revisions:
        head = environment.first_parent(after=after, branch=branch)
    elif not removed_revisions:
        raise RepositoryError([rejection("R422", spec_name, spec_path, "all recorded revisions still exist")])
    if head is None:
        raise RepositoryError([rejection("R422", spec_name, spec_path, "no revision replaces the missing ones")])
    removed_entries = {entry for entry in _missing_files(lock, repository) if _revision_id(entry) in removed_revisions}
    entries = tuple(entry for entry in lock.entries if entry not in removed_entries)
    path = environment.revisions[head].path
    if lock.entry(path) is None:
        text = read_text(repository.locate(path))
        entries += (Entry(path, FileKind.USER_OWNED.value, fingerprint(path, text)),)
    return replace(lock, head=head, entries=entries, earlier=_earlier(lock, head, environment))


def reject_missing_imports(environment: AlembicEnvironment, repository: Repository, spec_path: str) -> None:
    """Raise RepositoryError if a revision uses `column_types` without the import, which autogenerate omits (R427)."""
    problems = [
        rejection("R427", revision.path, spec_path, module)
        for revision in environment.revisions.values()
        for module in _missing_imports(read_text(repository.locate(revision.path)))
    ]
    if problems:
        raise RepositoryError(problems)


def _missing_imports(source: str) -> list[str]:
    """Return each `<package>.column_types` that `source` uses without importing its package."""
    try:
        nodes = list(ast.walk(ast.parse(source)))
    except SyntaxError:  # The project may use a newer Python than inboxgen does.
        return []
    imported = {node.asname or node.name for node in nodes if isinstance(node, ast.alias)}
    packages = {
        ast.unparse(node.value) for node in nodes if isinstance(node, ast.Attribute) and node.attr == "column_types"
    }
    return [
        f"{package}.column_types"
        for package in sorted(packages)
        if f"{package}.column_types.Binary" in source
        and not any(f"{name}.".startswith(f"{package}.") for name in imported)
    ]


def _missing_files(lock: Lock, repository: Repository) -> Iterator[Entry]:
    for entry in lock.entries:
        if entry.kind == FileKind.IMMUTABLE and repository.read(entry.path).presence is Presence.MISSING:
            yield entry


def _revision_id(entry: Entry) -> str:
    """Extract the id from a file named `<revision>_*.py` or `NNNN_<revision>_*.sql`."""
    first, _, rest = PurePosixPath(entry.path).name.partition("_")
    return first if entry.path.endswith(".py") else rest.partition("_")[0]


def _earlier(lock: Lock, head: str, environment: AlembicEnvironment) -> Earlier:
    """Return the state for `--amend`: the squashed revision, if the last generated one survives as its child."""
    parents = environment.revisions[head].parents
    if head != lock.head or not parents or not lock.earlier.head:
        return NOTHING_EARLIER
    return lock.earlier if lock.earlier.head in environment.revisions else replace(lock.earlier, head=parents[0])
