"""Purges a table that Citus distributes over several nodes."""

import sqlalchemy as sa

from ...support.queries import IDS_PER_CITUS_NODE
from .deletes import delete_all
from .purger import Purger
from .retention import Page


class CitusPurger(Purger):
    """A purger for a distributed table. Ids follow time only within a node's range."""

    def find_page(
        self, connection: sa.Connection, after: int, size: int
    ) -> Page | None:
        """Return the next page, which may be in the range of another node."""
        ids = self.retention.id
        while (page := super().find_page(connection, after, size)) is None:
            node = max(after + 1, 0) // IDS_PER_CITUS_NODE
            is_later = ids >= (node + 1) * IDS_PER_CITUS_NODE
            first_id: int | None = connection.scalar(
                sa.select(sa.func.min(ids)).where(is_later)
            )
            if first_id is None:
                return None
            after = first_id - 1
        return page

    def delete_statement(
        self, dialect: str, condition: sa.ColumnElement[bool]
    ) -> sa.Delete:
        """Wait for locked rows, because Citus has no SKIP LOCKED across shards."""
        if dialect == "postgresql":
            return delete_all(self.retention.id, condition)
        return super().delete_statement(dialect, condition)
