"""Follow a spec that has moved to another directory, and left some or all of its output behind.

A lock file's paths are relative to the spec's directory. That directory is not recorded, so that a project can be
moved as a whole. When files are missing, it is inferred from where they are now.
"""

import os
import posixpath
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, replace
from pathlib import Path

from inboxgen.diagnostics import Diagnostic, Location, RepositoryError
from inboxgen.diagnostics.commands import move_program
from inboxgen.diagnostics.fixes import Fix, Rerun
from inboxgen.model import FileKind, Inbox, Migrations
from inboxgen.repository.history.orphans import valid_locks
from inboxgen.repository.lock.file import Entry, Lock, path_of
from inboxgen.repository.lock.fingerprint import same_code
from inboxgen.repository.revisions.environment import find_environment
from inboxgen.repository.revisions.graph import AlembicEnvironment
from inboxgen.repository.tree import Repository, read_file, walk_repository
from inboxgen.runtime.support.shell import quote
from inboxgen.spec.paths import absolute, relative, repository_root, stays_inside


@dataclass(frozen=True, slots=True)
class _Output:
    """Files that move together: those at or under `path`, which the spec's `key` places in `folder`.

    Any other file, such as a revision, is an output of its own. It has no key, and both paths name the file.
    """

    key: str
    folder: str
    path: str


@dataclass(frozen=True, slots=True)
class _Origin:
    """The spec's old directory, which is `depth` levels below `ancestor`. Paths with `../` do not reveal its name."""

    ancestor: Path
    depth: int = 0

    def locate(self, path: str) -> Path | None:
        """Return where a recorded path led, or None if that depends on the unknown names."""
        up = "../" * self.depth
        return absolute(self.ancestor / path.removeprefix(up)) if path.startswith(up) else None


def follow_move(inbox: Inbox, lock: Lock, lock_file: Path, repository: Repository, spec: str) -> dict[str, str]:
    """Map each recorded path that has changed to the path from the spec's current directory.

    `lock_file` is where `lock` was read, and `spec` is the path from the command line. Raises RepositoryError (R426)
    if the lock file is in another directory, or if the spec does not point at the output that it left behind.
    """
    root = absolute(repository.root)
    lock_file = absolute(lock_file)
    search = _Search(inbox, lock, lock_file, root)
    is_lock_behind = lock_file.parent != root
    origin = _Origin(lock_file.parent) if is_lock_behind else search.find_origin()
    if origin:
        settings = search.required_settings(origin)
        old_lock = repository.shown(relative(root, lock_file)) if is_lock_behind else ""
        if settings or old_lock:
            raise RepositoryError([_spec_has_moved(settings, old_lock, root, spec)])
    return search.changed_paths(origin)


class _Search:
    """Looks for the files of a lock file. `root` is the spec's current directory."""

    def __init__(self, inbox: Inbox, lock: Lock, lock_file: Path, root: Path) -> None:
        self.inbox = inbox
        self.lock = lock
        self.root = root
        self.recorded = lock.inbox if lock.spec_lines else inbox
        self.folders_in_spec = {output.key: output.folder for output in _outputs(inbox)}
        entries = (*lock.entries, *lock.pending)
        # An interrupted run has recorded the paths of the current spec, but not the spec itself.
        self.outputs = _by_output(entries, (*_outputs(self.recorded), *_outputs(inbox)))
        is_complete = all(os.path.lexists(absolute(root / entry.path)) for entry in entries)
        # Another service may have generated the same files under the same names.
        self.foreign = set() if is_complete else _files_of_other_specs(lock_file, root)
        self.lost = [output for output in self.outputs if not self._is_at(output, _Origin(root))]

    def find_origin(self) -> _Origin | None:
        """Return the directory from which the recorded paths lead to lost files, preferring the spec's package."""
        counts = {origin: count for origin in self._possible_origins() if (count := self._count_files(origin))}
        old_package = str(self.recorded.package)
        return max(
            counts,
            key=lambda origin: (self._spec_points_at("package", origin.locate(old_package)), counts[origin]),
            default=None,
        )

    def required_settings(self, origin: _Origin) -> dict[str, str]:
        """Return the paths, by key, that the spec needs to reach what it left behind."""
        settings = {}
        layout = self.inbox.layout
        is_generated = {"package": True, "golden": layout.has_golden, "tests": layout.has_test}
        for output in _outputs(self.recorded):
            folder = origin.locate(output.folder)
            is_left_behind = is_generated[output.key] and output in self.lost and self._is_at(output, origin)
            if folder and is_left_behind and not self._spec_points_at(output.key, folder):
                settings[output.key] = self._as_setting(folder)
        if alembic := self._required_alembic(origin):
            settings["alembic"] = alembic
        return settings

    def changed_paths(self, origin: _Origin | None) -> dict[str, str]:
        """Map the recorded paths to the ones that this run uses for the same files."""
        paths: dict[str, str] = {}
        for output, entries in self.outputs.items():
            folder = self._current_folder(output, origin)
            # Rendered paths begin as the spec spells them, which need not be the shortest way.
            is_in_spec = self._spec_points_at(output.key, folder)
            start = self.folders_in_spec[output.key] if is_in_spec else relative(self.root, folder)
            paths |= {entry.path: start + entry.path.removeprefix(output.folder) for entry in entries}
        return {old: new for old, new in paths.items() if old != new}

    def _current_folder(self, output: _Output, origin: _Origin | None) -> Path:
        if origin and output in self.lost and (folder := origin.locate(output.folder)):
            # A renamed or deleted file is in neither place, so its directory decides.
            has_parent_here = os.path.lexists(absolute(self.root / output.path).parent)
            if self._is_at(output, origin) or not has_parent_here:
                return folder
        return absolute(self.root / output.folder)

    def _possible_origins(self) -> Iterator[_Origin]:
        if not self.lost:
            return
        starts = {_first_step(output.path) for output in self.lost}
        for folder, subfolders, _ in walk_repository(repository_root(self.root)):
            depths = {depth for depth, name in starts if name in subfolders}
            yield from (_Origin(folder, depth) for depth in sorted(depths))

    def _count_files(self, origin: _Origin) -> int:
        """Count the lost files that are unchanged at `origin`, or return 0 if they do not indicate a move."""
        keys = [
            output.key
            for output in self.lost
            for entry, path in self._files_at(output, origin)
            if entry.kind != FileKind.USER_OWNED
            and (text := read_file(path).text)
            and same_code(entry.fingerprint, entry.path, text)
        ]
        # Revisions that Alembic does not read have only been archived, for example after a squash.
        is_move = "package" in keys or "golden" in keys or ("" in keys and self._old_environment(origin))
        return len(keys) if is_move else 0

    def _files_at(self, output: _Output, origin: _Origin) -> Iterator[tuple[Entry, Path]]:
        for entry in self.outputs[output]:
            path = origin.locate(entry.path)
            if path and path not in self.foreign and os.path.lexists(path):
                yield entry, path

    def _is_at(self, output: _Output, origin: _Origin) -> bool:
        return any(self._files_at(output, origin))

    def _spec_points_at(self, key: str, folder: Path | None) -> bool:
        return bool(key) and absolute(self.root / self.folders_in_spec[key]) == folder

    def _as_setting(self, path: Path) -> str:
        """Return the way from the spec to `path`. It ends in a name, because a spec allows neither `.` nor `..`."""
        return posixpath.normpath(f"{relative(self.root, path.parent)}/{path.name}")

    def _required_alembic(self, origin: _Origin) -> str:
        """Return a value for `migrations.alembic` if the spec no longer selects the inbox's environment."""
        migrations = self.inbox.migrations
        if self._environment(self.root, migrations, origin):
            return ""
        old = self._old_environment(origin)
        for path in (old.ini, old.script_folder) if old else ():
            setting = self._as_setting(absolute(origin.ancestor / path))
            if self._environment(self.root, replace(migrations, ini=setting), origin):
                return setting
        return ""

    def _old_environment(self, origin: _Origin) -> AlembicEnvironment | None:
        migrations = self.recorded.migrations
        ini = origin.locate(migrations.ini) if migrations.ini else None
        migrations = replace(migrations, ini=relative(origin.ancestor, ini) if ini else "")
        return self._environment(origin.ancestor, migrations, origin)

    def _environment(self, folder: Path, migrations: Migrations, origin: _Origin) -> AlembicEnvironment | None:
        """Return the environment of a spec in `folder`, if it has the inbox's last revision."""
        if not migrations.enabled or not absolute(folder / migrations.ini).is_relative_to(repository_root(folder)):
            return None
        recorded = [relative(folder, self._current_folder(output, origin)) for output in self.outputs]
        try:
            environment = find_environment(folder, migrations, recorded=recorded)
        except RepositoryError:  # If the move is not the cause, planning reports it.
            return None
        return environment if environment and self.lock.head in environment.revisions else None


def _outputs(inbox: Inbox) -> tuple[_Output, ...]:
    return (
        _Output("package", str(inbox.package), str(inbox.package)),
        _Output("golden", inbox.layout.golden, inbox.golden_folder),
        _Output("tests", inbox.layout.tests, inbox.test_path),
    )


def _by_output(entries: Collection[Entry], outputs: Collection[_Output]) -> dict[_Output, list[Entry]]:
    innermost_first = sorted(outputs, key=lambda output: -len(output.path))
    groups = defaultdict(list)
    for entry in entries:
        containing = (output for output in innermost_first if f"{entry.path}/".startswith(f"{output.path}/"))
        groups[next(containing, _Output("", entry.path, entry.path))].append(entry)
    return dict(groups)


def _first_step(path: str) -> tuple[int, str]:
    """Return how many levels a path goes up, and the first name after that."""
    *levels_up, rest = path.split("../")
    return len(levels_up), rest.partition("/")[0]


def _files_of_other_specs(lock_file: Path, root: Path) -> set[Path]:
    return {
        absolute(path.parent / entry.path)
        for path, lock in valid_locks(root)
        if path != lock_file
        for entry in (*lock.entries, *lock.pending)
    }


def _spec_has_moved(settings: Mapping[str, str], old_lock: str, root: Path, spec: str) -> Diagnostic:
    """Build R426. `old_lock` is empty if the lock file has moved with the spec."""
    steps = []
    what = "the spec has moved relative to its generated files"
    why = "paths are relative to the spec, so its handlers and migrations would be left behind"
    if old_lock:
        what = f"the spec has moved, and its lock file is still at {old_lock}"
        why = "that file records the same inbox, and has no spec next to it"
        steps.append(f"run `git mv {quote(old_lock)} {quote(path_of(spec))}` (`{move_program()}` if it is untracked)")
    if settings:
        lines = (
            f"migrations: {{{key}: {path}}}" if key == "alembic" else f"{key}: {path}" for key, path in settings.items()
        )
        steps.append(f"set `{'`, `'.join(lines)}` in the spec")
    fix: str = Fix(", then ".join((*steps, "run `")), Rerun(spec), "`")
    if unusable := [path for path in settings.values() if not stays_inside(path, root)]:
        fix = f"move the spec back, or rename the directories in {unusable[0]} to use only letters, digits, `_` and `-`"
    return Diagnostic(Location(Path(spec).as_posix()), "R426", what, why, fix)
