"""Follow the revision files that the user has renamed or moved, for example to match Alembic's `file_template`.

The lock file keeps the path that a revision was generated at, because that name begins with the revision's id. A run
works with the current paths, and translates them back when it records the result.
"""

import re
from collections.abc import Iterable, Mapping
from dataclasses import replace
from pathlib import PurePosixPath

from inboxgen.model import FileKind
from inboxgen.repository.lock.file import Entry, Lock
from inboxgen.repository.plan.planner import Plan
from inboxgen.repository.reading import read_text
from inboxgen.repository.revisions.generated_revisions import is_generated
from inboxgen.repository.revisions.graph import AlembicEnvironment
from inboxgen.repository.tree import Presence, Repository

_GENERATED_NAME = re.compile(r"(?P<id>[0-9a-f]{12})_.+\.py")


def recorded_revisions(lock: Lock) -> dict[str, str]:
    """Return the id of each generated revision by the path in the lock file."""
    paths = (entry.path for entry in (*lock.entries, *lock.pending) if entry.kind != FileKind.USER_OWNED)
    return {path: match["id"] for path in paths if (match := _GENERATED_NAME.fullmatch(PurePosixPath(path).name))}


def renamed_revisions(lock: Lock, environment: AlembicEnvironment, repository: Repository) -> dict[str, str]:
    """Map the recorded path of each renamed revision to its current path."""
    renamed = {}
    for path, revision_id in recorded_revisions(lock).items():
        revision = environment.revisions.get(revision_id)
        if revision is None or repository.read(path).presence is not Presence.MISSING:
            continue
        # A squashed revision may take over the id, but it is the user's file.
        if is_generated(read_text(repository.locate(revision.path))):
            renamed[path] = revision.path
    return renamed


def with_paths(lock: Lock, new_paths: Mapping[str, str]) -> Lock:
    """Return the lock file with each path that is a key of `new_paths` replaced by its value."""

    def moved(entries: Iterable[Entry]) -> tuple[Entry, ...]:
        return tuple(sorted(replace(entry, path=new_paths.get(entry.path, entry.path)) for entry in entries))

    accepted = tuple(sorted(new_paths.get(path, path) for path in lock.accepted))
    return replace(lock, entries=moved(lock.entries), pending=moved(lock.pending), accepted=accepted)


def with_recorded_paths(plan: Plan, renamed: Mapping[str, str]) -> Plan:
    """Return a plan whose lock files have the paths that the `renamed` revisions were generated at."""
    recorded = {current: original for original, current in renamed.items()}
    return replace(
        plan, before=plan.before and with_paths(plan.before, recorded), after=with_paths(plan.after, recorded)
    )
