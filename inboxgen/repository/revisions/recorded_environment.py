"""Find the Alembic environment of a generated inbox from its lock file, without loading its spec."""

from __future__ import annotations

from inboxgen.diagnostics import RepositoryError
from inboxgen.model import Inbox
from inboxgen.repository.lock.file import Lock
from inboxgen.repository.revisions.environment import find_environment
from inboxgen.repository.revisions.graph import AlembicEnvironment
from inboxgen.repository.tree import Repository


def recorded_environment(lock: Lock, repository: Repository) -> tuple[Inbox, AlembicEnvironment] | None:
    """Return the recorded inbox and its environment, or None if either is unreadable, which planning reports."""
    try:
        inbox = lock.inbox
        paths = [entry.path for entry in lock.entries]
        environment = find_environment(repository.root, inbox.migrations, recorded=paths)
    except (RepositoryError, ValueError, TypeError, LookupError, AttributeError):
        return None
    return (inbox, environment) if environment else None
