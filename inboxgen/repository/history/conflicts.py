"""Detect conflicts with other files: lost lock files, another spec's table, and handlers at an old path."""

from collections.abc import Iterator, Mapping
from pathlib import Path

from inboxgen.changes import stage
from inboxgen.diagnostics import Diagnostic, RepositoryError
from inboxgen.model import Inbox
from inboxgen.repository.diagnostics import lost_lock_file, rejection
from inboxgen.repository.git import is_restorable
from inboxgen.repository.lock.file import HEADER, Lock, parse_lock, path_of
from inboxgen.repository.lock.pairing import locks_under
from inboxgen.repository.reading import read_text, search_text
from inboxgen.repository.revisions.generated_revisions import generated_change
from inboxgen.repository.revisions.graph import AlembicEnvironment
from inboxgen.repository.tree import Repository
from inboxgen.spec import normal_form
from inboxgen.spec.paths import display_path, repository_root

_FIRST_CHANGES = ("create inbox", "take over inbox")


def environment_conflicts(
    inbox: Inbox, lock: Lock | None, environment: AlembicEnvironment, repository: Repository, spec: str
) -> tuple[Diagnostic, ...]:
    """Return the reasons not to add a revision to this environment. Paths are relative to the spec's directory."""
    others = _lock_files_with_same_table(inbox, lock, environment, repository)
    found = [rejection("R415", inbox.spec_path, spec, other) for other in others]
    if lock is None:
        changes = _unrecorded_revisions(inbox, Lock(), environment, repository)
        lock_path = path_of(inbox.spec_path)
        found += [
            lost_lock_file(
                path, repository.shown(lock_path), spec, is_restorable=is_restorable(repository.root, lock_path)
            )
            for path, change in changes.items()
            if change in _FIRST_CHANGES
        ]
    else:
        found += [rejection("R421", path, spec) for path in _unrecorded_revisions(inbox, lock, environment, repository)]
    return tuple(found)


def orphaned_lock_file(inbox: Inbox, repository: Repository) -> str:
    """Return the name of a lock file for the same inbox or table whose spec is missing, or an empty string."""
    file_names = repository.names("")
    for name in sorted(file_names):
        path = Path(name)
        if path.suffix != ".lock" or file_names & {path.with_suffix(suffix).name for suffix in (".yaml", ".yml")}:
            continue
        text = search_text(repository.locate(name))
        try:
            recorded = parse_lock(text, name).spec_lines if text.startswith(HEADER) else ()
        except RepositoryError:  # An invalid lock file does not identify its inbox.
            continue
        own = normal_form(inbox)
        if _name_lines(own) & _name_lines(recorded) or _tables(own) & _tables(recorded):
            return name
    return ""


def _name_lines(spec: tuple[str, ...]) -> set[str]:
    return {line for line in spec if line.startswith("name=")}


def _unrecorded_revisions(
    inbox: Inbox, lock: Lock, environment: AlembicEnvironment, repository: Repository
) -> dict[str, str]:
    """Return the change that each of this inbox's generated revisions makes, by path, if the lock file omits it."""
    known = {entry.path for entry in (*lock.entries, *lock.pending)}
    pending = {revision.revision for revision in lock.pending_revisions}
    paths = (item.path for item in environment.revisions.values() if item.path not in known and item.id not in pending)
    changes = {path: generated_change(read_text(repository.locate(path)), inbox.name) for path in paths}
    return {path: change for path, change in changes.items() if change}


def moved_handlers(inbox: Inbox, lock: Lock | None) -> Mapping[str, str]:
    """Map the new path of each moved handler to its old path, matching consumers by stored name."""
    before = lock.inbox if lock and lock.spec_lines else inbox
    if inbox.caller_transaction:
        return {}
    old_paths = {
        consumer.stored_name: f"{before.package}/handlers/{consumer.identifier}.py" for consumer in before.consumers
    }
    moves = {
        f"{inbox.package}/handlers/{consumer.identifier}.py": old_paths[consumer.stored_name]
        for consumer in inbox.consumers
        if consumer.stored_name in old_paths
    }
    return {new: old for new, old in moves.items() if new != old}


def _lock_files_with_same_table(
    inbox: Inbox, lock: Lock | None, environment: AlembicEnvironment, repository: Repository
) -> Iterator[str]:
    """Yield the lock files of other specs with the same table and environment, relative to the working directory."""
    staged = stage(lock.inbox, inbox) if lock and lock.spec_lines else inbox
    tables = _tables(normal_form(inbox), normal_form(staged), lock.unsettled if lock else ())
    folders = {repository.locate(folder).resolve() for folder in environment.version_folders}
    for path in locks_under(repository_root(repository.root)):
        if path.resolve() == repository.locate(path_of(inbox.spec_path)).resolve():
            continue
        try:
            other = parse_lock(search_text(path), path.name)
        except RepositoryError:  # This is reported when the other spec is processed.
            continue
        other_folders = {
            (path.parent / entry.path).parent.resolve() for entry in other.entries if entry.path.endswith(".py")
        }
        if folders & other_folders and tables & _tables(other.spec_lines, other.unsettled):
            yield display_path(path)


def _tables(*specs: tuple[str, ...]) -> set[tuple[str | None, ...]]:
    """Return the tables that the normalized specs use, skipping empty specs."""
    settings = [dict(line.split("=", 1) for line in lines if line.startswith("table.")) for lines in specs if lines]
    return {tuple(map(table.get, ("table.name", "table.schema", "table.per_tenant"))) for table in settings}
