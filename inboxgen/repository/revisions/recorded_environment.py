"""Find the Alembic environment of a generated inbox from its lock file, without loading its spec."""

from dataclasses import replace

from inboxgen.diagnostics import RepositoryError
from inboxgen.model import Inbox
from inboxgen.repository.lock.file import Lock
from inboxgen.repository.revisions.environment import find_environment
from inboxgen.repository.revisions.graph import AlembicEnvironment
from inboxgen.repository.tree import Repository


def recorded_environment(
    lock: Lock, repository: Repository, *, ignore_section: bool = False
) -> tuple[Inbox, AlembicEnvironment] | None:
    """Return the recorded inbox and its environment, or None if either is unreadable, which planning reports.

    With `ignore_section`, the revisions alone select the section, so it is found even if it has been renamed.
    """
    try:
        inbox = lock.inbox
        migrations = replace(inbox.migrations, section="") if ignore_section else inbox.migrations
        paths = [entry.path for entry in lock.entries]
        environment = find_environment(repository.root, migrations, recorded=paths)
    except (RepositoryError, ValueError, TypeError, LookupError, AttributeError):
        return None
    return (inbox, environment) if environment else None
