"""The SQL scripts that a lock file lists, and how it stops tracking them under `golden: false`.

Existing scripts stay, and users may delete them. `purge.sql` and `seed.sql` are updated until they are deleted. Without
the setting, scripts resume only if none was skipped or deleted in between, because a gap would skip a change.
"""

import re
from dataclasses import replace
from pathlib import PurePosixPath

from inboxgen.model import FileKind
from inboxgen.repository.lock.file import Entry, Lock
from inboxgen.repository.tree import Presence, Repository

_MIGRATION_SCRIPT = re.compile(r"(?P<number>\d{4,})_(?P<revision>[0-9a-f]{12})_.+\.sql")
_MAINTENANCE_SCRIPTS = ("purge.sql", "seed.sql")


def is_migration_script(path: str) -> bool:
    """Return whether `path` is a revision's upgrade or downgrade script."""
    return _MIGRATION_SCRIPT.fullmatch(PurePosixPath(path).name) is not None


def is_maintenance_script(path: str) -> bool:
    """Return whether `path` is a `purge.sql` or a `seed.sql`."""
    return PurePosixPath(path).name in _MAINTENANCE_SCRIPTS


def scripted_revisions(lock: Lock) -> dict[str, int]:
    """Return the scripts' number by revision id, including the revisions that are amended or pending."""
    names = (PurePosixPath(entry.path).name for entry in (*lock.entries, *lock.pending))
    return {match["revision"]: int(match["number"]) for name in names if (match := _MIGRATION_SCRIPT.fullmatch(name))}


def revision_count(lock: Lock) -> int:
    """Return the number of revisions so far, with or without scripts. The lock file must have a head."""
    names = [PurePosixPath(entry.path).name for entry in lock.entries if entry.kind == FileKind.IMMUTABLE]
    numbers = [int(match["number"]) for name in names if (match := _MIGRATION_SCRIPT.fullmatch(name))]
    # A squashed revision is user-owned, and may be the only one.
    return max(numbers, default=len(names) or 1)


def without_migration_scripts(lock: Lock) -> Lock:
    """Stop tracking the migration scripts. They stay on disk, and no later script continues their sequence."""
    return replace(lock, entries=tuple(entry for entry in lock.entries if not _is_final_script(entry)))


def without_deleted_scripts(lock: Lock, repository: Repository) -> Lock:
    """Stop tracking the scripts that the user has deleted, and the rest of a sequence that is now incomplete."""
    scripts = (entry for entry in lock.entries if _is_final_script(entry) or is_maintenance_script(entry.path))
    deleted = {entry for entry in scripts if repository.read(entry.path).presence is Presence.MISSING}
    lock = replace(lock, entries=tuple(entry for entry in lock.entries if entry not in deleted))
    return without_migration_scripts(lock) if any(map(_is_final_script, deleted)) else lock


def _is_final_script(entry: Entry) -> bool:
    """Return whether `entry` is a migration script that `--amend` is not replacing."""
    return entry.kind == FileKind.IMMUTABLE and is_migration_script(entry.path)
