"""Selects dead letters by consumer, error and time."""

from argparse import Namespace
from collections.abc import Iterator, Sequence
from datetime import datetime, timedelta

import sqlalchemy as sa

from ...cli.consumers import ConsumerNames
from ...operations.status.state import Status
from ...support.command_results import UsageError
from ...support.dialects import dialect_name
from ...support.queries import read, read_clock, skip_uncommitted
from ..letter import Row
from .errors import find_unconfirmed
from .letters import pages
from .with_letters import MessagesWithLetters


class Selection:
    """The rows that match a command's filters. An age counts from its creation."""

    def __init__(
        self,
        connection: sa.Connection,
        messages: MessagesWithLetters,
        options: Namespace,
    ) -> None:
        self._messages = messages
        self._store = messages.letters.store
        self._column = self._store.column
        conditions = [messages.letters.is_listed]
        if options.consumer:
            conditions.append(self._has_consumer(connection, options.consumer))
        self._errors: Sequence[str] = options.error or ()
        if self._errors:
            conditions.append(self._may_have_error(connection))
        since = _timestamp(connection, options.since)
        until = _timestamp(connection, options.until)
        if since and until and since >= until:
            raise UsageError(
                "--since must be earlier than --until, as in --since 2h --until 1h"
            )
        if since:
            conditions.append(self._column.last_at >= since)
        if until:
            conditions.append(self._column.last_at < until)
        self._condition = sa.and_(*conditions)

    def ids(self, connection: sa.Connection) -> Sequence[int]:
        """Return the ids of the rows that match now, in ascending order."""
        return self._read_ids(connection, self._condition)

    def rows(self, connection: sa.Connection, fields: Sequence[str]) -> list[Row]:
        """Return the rows that match now. An unconfirmed error has no `error_class`."""
        return self._read_rows(connection, self._condition, fields)

    def statuses(
        self, connection: sa.Connection, among: Sequence[int] | None = None
    ) -> Iterator[Status]:
        """Yield the status of each row that matches now, reading a page at a time."""
        for page in pages(self.ids(connection) if among is None else among):
            ids = self._read_ids(
                connection, self._condition & self._column.id.in_(page)
            )
            yield from self._messages.find_letters(connection, ids)

    def _read_ids(
        self, connection: sa.Connection, condition: sa.ColumnElement[bool]
    ) -> Sequence[int]:
        if self._errors:
            return [row["id"] for row in self._read_rows(connection, condition, ())]
        query = sa.select(self._column.id).where(condition).order_by(self._column.id)
        return connection.scalars(skip_uncommitted(query, self._store.table)).all()

    def _read_rows(
        self,
        connection: sa.Connection,
        condition: sa.ColumnElement[bool],
        fields: Sequence[str],
    ) -> list[Row]:
        names = sorted({"id", "error_class", "reason", *fields})
        query = sa.select(*(self._column[name].label(name) for name in names))
        query = query.where(condition).order_by(self._column.id)
        rows = read(connection, skip_uncommitted(query, self._store.table))
        with_class = [row["id"] for row in rows if row["error_class"]]
        unconfirmed = find_unconfirmed(connection, self._messages, with_class)
        for row in rows:
            if row["id"] in unconfirmed:
                row["error_class"] = None
        return [row for row in rows if not self._errors or self._has_error(row)]

    def _has_consumer(
        self, connection: sa.Connection, names: Sequence[str]
    ) -> sa.ColumnElement[bool]:
        consumers = ConsumerNames(self._store.stored_names)
        stored_names = [consumers.stored_name(name) for name in names]
        with_rows = self._distinct(connection, "consumer")
        for name in stored_names:
            if name not in with_rows:  # A removed consumer can still have rows.
                consumers.check(name)
        return self._column.consumer.in_(stored_names)

    def _has_error(self, row: Row) -> bool:
        """Match the row's class, or its reason if it has none."""
        if row["error_class"] is None:
            return row["reason"] in self._errors
        return self._is_selected_class(row["error_class"])

    def _is_selected_class(self, name: str) -> bool:
        """Match a class with or without its module."""
        return f".{name}".endswith(tuple(f".{error}" for error in self._errors))

    def _may_have_error(self, connection: sa.Connection) -> sa.ColumnElement[bool]:
        """Narrow the rows down in SQL, which cannot join them with their claims."""
        # LIKE would ignore case on SQLite, so compare the few stored names here.
        stored_classes = self._distinct(connection, "error_class")
        classes = list(filter(self._is_selected_class, stored_classes))
        reasons = set(self._errors).intersection(self._distinct(connection, "reason"))
        column = self._column
        return column.error_class.in_(classes) | column.reason.in_(sorted(reasons))

    def _distinct(self, connection: sa.Connection, field: str) -> Sequence[str]:
        column = self._column[field]
        is_listed = self._messages.letters.is_listed
        query = sa.select(column).where(is_listed, column.is_not(None)).distinct()
        return connection.scalars(skip_uncommitted(query, self._store.table)).all()


def _timestamp(
    connection: sa.Connection, time: datetime | timedelta | None
) -> datetime | None:
    """Convert the value of --since or --until to the type of the table's columns."""
    if isinstance(time, timedelta):
        time = read_clock(connection) - time
    if time is None or dialect_name(connection.dialect) == "postgresql":
        return time
    return time.replace(tzinfo=None)  # The column holds UTC without a time zone.
