"""Support `--amend` by rolling the lock file back to its state before the last generated revision."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import PurePosixPath

from inboxgen.diagnostics import RepositoryError
from inboxgen.model import FileKind
from inboxgen.repository.diagnostics import protected_revisions, rejection
from inboxgen.repository.lock.file import NOTHING_EARLIER, Entry, Lock, PendingRevision
from inboxgen.repository.revisions.graph import AlembicEnvironment, Revision
from inboxgen.spec import with_schema_of


def amended(
    lock: Lock | None,
    environment: AlembicEnvironment | None,
    *,
    revision_to_replace: str,
    spec_name: str,
    lock_path: str,
    spec_path: str,
) -> Lock:
    """Return the lock file with the revisions of its last edit marked as pending, so that they are generated again.

    The revision's files become replaceable, and edits to them are rejected as in any generated file. Consumers and
    messages are not rolled back. `revision_to_replace` is the value of `--replace`, if any. `spec_path` is the path
    from the command line; other paths are relative to its directory.

    Raises RepositoryError if there is no revision (R416), the last run was interrupted (R417), another revision
    depends on it (R418), the previous schema is not recorded (R419), or a later schema change has no revision (R428).
    """
    if lock and lock.interrupted:
        raise RepositoryError([rejection("R417", lock_path, spec_path)])
    if lock is None or not lock.head:
        raise RepositoryError([rejection("R416", spec_name, spec_path)])
    known = environment.revisions if environment else {}
    own = _last_revisions(lock)
    dependents = [
        rejection("R418", revision.path, spec_path, required)
        for revision in known.values()
        for required in own
        if revision.id not in own and required in (*revision.parents, *revision.depends_on)
    ]
    if dependents:
        raise RepositoryError(dependents)
    amended_files = own_files(lock, environment)
    entries = tuple(_as_replaceable(entry, lock) if entry.path in amended_files else entry for entry in lock.entries)
    squashed = any(revision in known and known[revision].path not in amended_files for revision in own)
    squashed |= lock.head in known and not known.keys() >= set(own)
    if squashed or (not lock.earlier.head and any(entry.kind == FileKind.IMMUTABLE for entry in entries)):
        raise RepositoryError([rejection("R419", lock_path, spec_path)])
    if lock.protected and revision_to_replace != lock.head:
        raise RepositoryError([protected_revisions(own, lock_path, spec_path)])
    first_parents = known[own[0]].parents if own[0] in known else (lock.earlier.head,)
    parents = (next(iter(first_parents), ""), *lock.earlier.between)
    return replace(
        lock,
        spec_lines=with_schema_of(lock.earlier.spec_lines, lock.spec_lines) if lock.earlier.head else lock.spec_lines,
        head=lock.earlier.head,
        unsettled=lock.earlier.unsettled,
        earlier=NOTHING_EARLIER,
        # If this run only removes revisions, the one that it leaves as the last belongs to an earlier edit.
        protected=lock.earlier.head,
        features=replace(lock.features, upgraded=lock.earlier.upgraded),
        entries=entries,
        pending_revisions=tuple(map(PendingRevision, own, parents, strict=False)),
    )


def own_files(lock: Lock | None, environment: AlembicEnvironment | None) -> frozenset[str]:
    """Return the paths of the last edit's revisions and their SQL scripts."""
    if lock is None:
        return frozenset()
    revisions = _last_revisions(lock)
    known = environment.revisions if environment else {}
    current_paths = {known[revision].path for revision in revisions if revision in known}
    paths = (entry.path for entry in lock.entries if entry.kind == FileKind.IMMUTABLE)
    return frozenset(path for path in paths if path in current_paths or _is_named_after(revisions, path, known))


def _last_revisions(lock: Lock) -> tuple[str, ...]:
    """Return the revisions that the last edit generated, oldest first."""
    return (*lock.earlier.between, lock.head)


def _is_named_after(revisions: Sequence[str], path: str, known: Mapping[str, Revision]) -> bool:
    """Return whether a script is named `NNNN_<revision>_*.sql`, or a missing revision `<revision>_*.py`."""
    parts = PurePosixPath(path).name.split("_")[:2]
    return any(revision in parts and (path.endswith(".sql") or revision not in known) for revision in revisions)


def _as_replaceable(entry: Entry, lock: Lock) -> Entry:
    """Mark a file as generated. An accepted edit gets a fingerprint that never matches, to keep it protected."""
    digest = "0" * 64 if entry.path in lock.accepted else entry.fingerprint
    return replace(entry, kind=FileKind.GENERATED.value, fingerprint=digest)
