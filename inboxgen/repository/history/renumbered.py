"""Recognize the generated revisions to which the user has given ids of their own, such as `0041`."""

import re
from collections.abc import Iterable
from dataclasses import replace

from inboxgen.model import FileKind
from inboxgen.repository.history.renames import recorded_revisions
from inboxgen.repository.lock.file import Entry, Lock
from inboxgen.repository.lock.fingerprint import fingerprint, same_code
from inboxgen.repository.reading import read_text
from inboxgen.repository.revisions.generated_revisions import generated_change
from inboxgen.repository.revisions.graph import AlembicEnvironment
from inboxgen.repository.tree import Repository


def with_renumbered(inbox_name: str, lock: Lock, environment: AlembicEnvironment, repository: Repository) -> Lock:
    """For `--squashed`, record as user-owned each revision that differs from a missing one only in its ids.

    Any other unlisted revision may come from a merge or a revert, and have another schema than the lock file.
    """
    recorded = recorded_revisions(lock)
    paths = (item.path for item in environment.revisions.values() if not lock.entry(item.path))
    unlisted = {
        path: text for path in paths if generated_change(text := read_text(repository.locate(path)), inbox_name)
    }
    # The lock file does not name a revision's parent, which may have been renumbered too, or replaced in a rebase.
    parents = (None, *recorded.values(), *environment.revisions)
    renumbered = []
    for entry in lock.entries:
        revision_id = recorded.get(entry.path)
        if revision_id is None or revision_id in environment.revisions:
            continue
        for path, text in unlisted.items():
            if _is_same_revision(text, entry, revision_id, parents):
                renumbered.append(Entry(path, FileKind.USER_OWNED.value, fingerprint(path, text)))
                del unlisted[path]
                break
    return replace(lock, entries=(*lock.entries, *renumbered))


def _is_same_revision(text: str, entry: Entry, revision_id: str, parents: Iterable[str | None]) -> bool:
    """Return whether `text` has the recorded code once it has the recorded id, and one of the `parents`."""
    text = _with_value(text, "revision", revision_id)
    if same_code(entry.fingerprint, entry.path, text):
        return True
    variants = (_with_value(text, "down_revision", parent) for parent in parents)
    return any(same_code(entry.fingerprint, entry.path, variant) for variant in variants)


def _with_value(text: str, variable: str, value: str | None) -> str:
    return re.sub(rf"(?m)^({variable}\b[^=\n]*=).*", lambda match: f"{match[1]} {value!r}", text)
