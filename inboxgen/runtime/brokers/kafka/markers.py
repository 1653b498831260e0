"""Finds the last marker of a partition, in an inbox whose keys contain offsets."""

from dataclasses import dataclass
from datetime import datetime
from typing import Any, NamedTuple, Protocol

import sqlalchemy as sa

from ...inbox.definition import InboxDefinition
from ...support.queries import read, skip_uncommitted


class LastMarker(NamedTuple):
    """The marker with the highest offset in a partition."""

    partition: int
    offset: int
    received_at: datetime
    is_processed: bool

    @property
    def resume_offset(self) -> int:
        """The offset at which the consumer continues if the topic is the same."""
        return self.offset + 1 if self.is_processed else self.offset


class Place(NamedTuple):
    """A partition of a topic, during one epoch."""

    epoch: str
    topic: str
    partition: int


class Positions(Protocol):
    """The way in which the key of a marker holds the position of its record."""

    @property
    def offset(self) -> str:
        """The name of the column that contains the offset."""
        ...

    def last_first(
        self, query: sa.Select[Any], table: sa.Table, place: Place
    ) -> sa.Select[Any]:
        """Limit a query to a partition, and sort it from the highest offset down."""
        ...

    def offset_in(self, value: str | int, place: Place) -> int:
        """Return the offset in a value of its column."""
        ...


@dataclass(frozen=True, kw_only=True)
class PositionColumns:
    """A key that has a column for each part of the position."""

    epoch: str
    topic: str
    partition: str
    offset: str

    def last_first(
        self, query: sa.Select[Any], table: sa.Table, place: Place
    ) -> sa.Select[Any]:
        """Compare the other three columns, and sort by the offset."""
        query = query.where(
            table.c[self.epoch] == place.epoch,
            table.c[self.topic] == place.topic,
            table.c[self.partition] == place.partition,
        )
        return query.order_by(table.c[self.offset].desc())

    def offset_in(self, value: str | int, place: Place) -> int:
        """Return the value, which is the offset itself."""
        return int(value)


@dataclass(frozen=True)
class PositionText:
    """A column of ids, which holds the position of a record that has no id."""

    offset: str

    def last_first(
        self, query: sa.Select[Any], table: sa.Table, place: Place
    ) -> sa.Select[Any]:
        """Compare the beginning of the text, and sort by its end."""
        text = table.c[self.offset]
        query = query.where(text.startswith(_prefix(place), autoescape=True))
        # The offsets are text. Sorting by length first puts them in numeric order.
        return query.order_by(sa.func.char_length(text).desc(), text.desc())

    def offset_in(self, value: str | int, place: Place) -> int:
        """Return the number at the end of a position."""
        return int(str(value).removeprefix(_prefix(place)))


def _prefix(place: Place) -> str:
    return f"kafka:{place.epoch}/{place.topic}/{place.partition}/"


def last_marker(
    inbox: InboxDefinition,
    positions: Positions,
    place: Place,
    consumer: str | None,
    connection: sa.Connection,
) -> LastMarker | None:
    """Return the last marker with this stored consumer name, or of any consumer."""
    table = inbox.table
    query: sa.Select[Any] = sa.select(table.c[positions.offset])
    if consumer is not None:
        query = query.where(table.c[inbox.consumer] == consumer)
    query = positions.last_first(query, table, place)
    query = skip_uncommitted(query, table).limit(1)
    times = (table.c[inbox.received_at], table.c[inbox.processed_at])
    rows = read(connection, query.add_columns(*times))
    if not rows:
        return None
    value, received_at, processed_at = rows[0].values()
    offset = positions.offset_in(value, place)
    return LastMarker(
        place.partition, offset, received_at, is_processed=processed_at is not None
    )
