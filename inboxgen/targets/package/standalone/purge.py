"""The context of `package/standalone/_purge.py.j2`."""

from dataclasses import dataclass

from inboxgen.dialects import databases_of
from inboxgen.runtime.support.queries import ago
from inboxgen.targets.package.operations.purge import PurgeContext


@dataclass(frozen=True)
class StandalonePurgeContext(PurgeContext):
    """The runtime's rules for an expired marker."""

    @property
    def cutoffs(self) -> dict[str, str]:
        """The SQL for the start of the retention period, by SQLAlchemy's `dialect.name`."""
        assert self.inbox.retention is not None
        seconds = int(self.inbox.retention.window.total_seconds())
        names = (name for database in databases_of(self.inbox.dialects) for name in database.url_names)
        return {name: str(ago(name, seconds)) for name in names}
