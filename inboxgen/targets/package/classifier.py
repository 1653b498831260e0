"""The context of `package/classifier.py.j2`."""

from __future__ import annotations

from dataclasses import dataclass

from inboxgen.dialects import databases_of
from inboxgen.model import Dialect, Inbox
from inboxgen.targets.package.faults import fixed_schema, has_faults_package


@dataclass(frozen=True)
class ClassifierContext:
    """The facts that distinguish the inbox's statements from a handler's."""

    inbox: Inbox

    @property
    def has_faults_package(self) -> bool:
        """Whether each database's codes are in a submodule of `faults`."""
        return has_faults_package(self.inbox)

    @property
    def fixed_schema(self) -> str | None:
        """The schema that qualifies the inbox's tables in every statement, if any."""
        return fixed_schema(self.inbox)

    @property
    def quoted_tables(self) -> tuple[str, ...]:
        """Every spelling of the inbox's tables in a statement. SQLAlchemy quotes a schema only where necessary."""
        schema = self.fixed_schema
        names = [table.name for table in (self.inbox.table, self.inbox.versions, self.inbox.letters) if table]
        spellings = []
        for database in databases_of(self.inbox.dialects):
            for name in map(database.quoted, names):
                spellings += [f"{database.quoted(schema)}.{name}", f"{schema}.{name}"] if schema else [name]
        return tuple(dict.fromkeys(spellings))

    @property
    def has_updates(self) -> bool:
        """Whether an UPDATE can be the first statement to find a table or privilege missing."""
        updates_markers = any(consumer.result or consumer.is_external for consumer in self.inbox.consumers)
        updates_versions_first = self.inbox.versions and Dialect.MSSQL in self.inbox.dialects
        return bool(updates_markers or updates_versions_first or self.inbox.letters)
