"""Decides which markers a purge may delete."""

from collections.abc import Callable, Sequence
from typing import NamedTuple

import sqlalchemy as sa

from ...inbox.definition import InboxDefinition
from ...support.dialects import dialect_name
from ...support.queries import ago


class Page(NamedTuple):
    """A range of the primary key, so that purging needs no additional index."""

    after: int
    upto: int


# Returns the condition for the markers to delete from a page, or from the whole table.
Selection = Callable[[sa.Connection, Page | None], sa.ColumnElement[bool]]


class Retention:
    """The retention period of an inbox's markers.

    Args:
        inbox: The inbox.
        seconds: The length of the period.
        consumers: The stored names of the spec's present and former consumers. Other
            services may share the table.
        adopted: Whether the table may have rows that another program wrote.
        state: The column with the state of a claim, if the table has it.
    """

    def __init__(
        self,
        inbox: InboxDefinition,
        *,
        seconds: int,
        consumers: Sequence[str],
        adopted: bool = False,
        state: str | None = None,
    ) -> None:
        self.inbox = inbox
        self.seconds = seconds
        self.consumers = consumers
        self.adopted = adopted
        self.id = inbox.table.c[inbox.id]
        self.consumer = inbox.table.c[inbox.consumer]
        self.received_at = inbox.table.c[inbox.received_at]
        self.processed_at = inbox.table.c[inbox.processed_at]
        self._state = state

    def is_expired(
        self, dialect: str, is_own: sa.ColumnElement[bool]
    ) -> sa.ColumnElement[bool]:
        """Return the condition for the expired markers among those that `is_own`."""
        cutoff = ago(dialect, self.seconds)
        received_at, processed_at = self.received_at, self.processed_at
        if self.adopted:
            # A row without a processing time may be the only copy of an unprocessed
            # message.
            conditions = [
                sa.or_(received_at.is_(None), received_at <= cutoff),
                processed_at <= cutoff,
            ]
        else:
            conditions = [
                received_at <= cutoff,
                sa.or_(processed_at.is_(None), processed_at <= cutoff),
            ]
        if self._state:
            conditions.append(
                self.inbox.table.c[self._state] == sa.literal_column("'done'")
            )
        return sa.and_(is_own, *conditions)

    def select_expired(
        self, connection: sa.Connection, consumers: Sequence[str]
    ) -> Selection:
        """Select every expired marker of `consumers`."""
        is_expired = self.is_expired(
            dialect_name(connection.dialect), self.consumer.in_(consumers)
        )
        return lambda _connection, _page: is_expired
