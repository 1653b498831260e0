"""The context of `operations/seed.py.j2`."""

from dataclasses import dataclass

from inboxgen.dialects import databases_of
from inboxgen.dialects.seed import seed_queries
from inboxgen.model import KEY_KINDS, Inbox
from inboxgen.model.seed import Seed


@dataclass(frozen=True)
class SeedContext:
    """The queries and conversions that turn rows of the source table into markers."""

    inbox: Inbox
    seed: Seed

    @property
    def queries(self) -> dict[str, dict[str, str]]:
        """The queries that read the source, by SQLAlchemy dialect name."""
        return {
            name: seed_queries(self.seed, database, _escape_colons)._asdict()
            for database in databases_of(self.inbox.dialects)
            for name in database.url_names
        }

    @property
    def converters(self) -> dict[str, str]:
        """The function that converts a database value, for each key field that has an expression."""
        kinds = {column.field: column.type.kind for column in self.inbox.key}
        return {field: KEY_KINDS[kinds[field]].seed_converter for field, _ in self.seed.key}


def _escape_colons(sql: str) -> str:
    """Keep SQLAlchemy from reading a colon as a bind parameter."""
    return sql.replace(":", r"\:")
