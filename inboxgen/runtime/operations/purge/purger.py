"""The steps of a purge. Each of them is one short transaction."""

from collections.abc import Callable, Sequence
from dataclasses import KW_ONLY, dataclass
from typing import NamedTuple

import sqlalchemy as sa

from ...support.dialects import dialect_name
from ...support.queries import ago, skip_uncommitted
from .deletes import delete_unlocked, in_page
from .retention import Page, Retention, Selection


class Purged(NamedTuple):
    """The number of markers that were deleted, or that a dry run would delete."""

    rows: int = 0
    bytes: int = 0  # Their estimated size. Only a dry run sets it.


@dataclass
class Purger:
    """Finds, counts and deletes the pages of an inbox table."""

    retention: Retention
    _: KW_ONLY
    batch_size: int  # Rows per transaction. Larger batches make writers wait longer.
    bytes_per_row: int  # An estimate that includes the index entries.
    seeded: bool = False  # Whether `seed` writes markers, which are not in time order.
    # Selects the markers to delete, if that is not every expired one.
    selector: Callable[[sa.Connection, Sequence[str]], Selection] | None = None

    def select(
        self, connection: sa.Connection, other_consumers: Sequence[str] = ()
    ) -> Selection:
        """Begin a purge of the spec's consumers and of `other_consumers`."""
        select = self.selector or self.retention.select_expired
        return select(connection, (*self.retention.consumers, *other_consumers))

    def is_purgeable(self, connection: sa.Connection) -> sa.ColumnElement[bool]:
        """Return the condition for the markers that a purge would delete now."""
        return self.select(connection)(connection, None)

    def find_page(
        self, connection: sa.Connection, after: int, size: int
    ) -> Page | None:
        """Return the next `size` rows, up to the last one that may have expired."""
        retention = self.retention
        query = sa.select(
            retention.id.label("id"), retention.received_at.label("received_at")
        )
        query = skip_uncommitted(
            query.where(retention.id > after), retention.inbox.table
        )
        page = query.order_by(retention.id).limit(size).subquery("page")
        select_last = sa.select(sa.func.max(page.c.id))
        if not self.seeded:  # The first page of recent markers is the end.
            is_old = page.c.received_at <= ago(
                dialect_name(connection.dialect), retention.seconds
            )
            if retention.adopted:  # Rows without a timestamp must not end the scan.
                is_old |= page.c.received_at.is_(None)
            select_last = select_last.where(is_old)
        last_id: int | None = connection.scalar(select_last)
        return None if last_id is None else Page(after, last_id)

    def count(
        self, connection: sa.Connection, page: Page, selection: Selection
    ) -> Purged:
        """Count a page's selected markers, and estimate their size."""
        table, result = self.retention.inbox.table, self.retention.inbox.result
        totals: list[sa.ColumnElement[int]] = [sa.func.count()]
        if result:
            totals.append(sa.func.sum(sa.func.char_length(table.c[result])))
        query = sa.select(*totals)
        query = query.where(in_page(self.retention.id), selection(connection, page))
        row = connection.execute(skip_uncommitted(query, table), page._asdict()).one()
        # SUM can return NULL or a Decimal.
        result_length = int(row[1] or 0) if result else 0
        return Purged(row[0], row[0] * self.bytes_per_row + result_length)

    def delete(
        self, connection: sa.Connection, page: Page, selection: Selection
    ) -> Purged:
        """Delete a page's selected markers."""
        condition = selection(connection, page)
        statement = self.delete_statement(dialect_name(connection.dialect), condition)
        deleted = connection.execute(statement, page._asdict())
        return Purged(
            deleted.scalar_one() if deleted.returns_rows else deleted.rowcount
        )

    def delete_statement(
        self, dialect: str, condition: sa.ColumnElement[bool]
    ) -> sa.Delete:
        """Return the statement that deletes a page's matching rows, unless locked."""
        return delete_unlocked(dialect, self.retention.id, condition, self.batch_size)
