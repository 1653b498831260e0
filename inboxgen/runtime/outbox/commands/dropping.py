"""Deletes messages from the outbox without sending them."""

import re
import sys
from argparse import Namespace
from collections.abc import Mapping, Sequence
from uuid import UUID

import sqlalchemy as sa

from ...support.command_results import CommandResult
from ...support.dialects import dialect_name
from ...support.queries import ago, read, skip_uncommitted
from ...support.text import printable
from ..definition import MAX_ERROR_LENGTH, Outbox
from ..statements import RelayStatements
from .backlog import select_summaries

_BATCH_SIZE = 500  # below SQL Server's lock escalation and its limit on parameters


def drop_message(
    connection: sa.Connection,
    outbox: Outbox,
    message_id: UUID,
    *,
    with_body: bool,
    dry_run: bool,
) -> CommandResult:
    """Delete the rows with this id, and describe them.

    There can be several, because `publish` accepts a `message_id`.
    """
    table = outbox.table
    query = select_summaries(table).add_columns(table.c.seq)
    if with_body:
        key = table.c.aggregateid.label("key")
        query = query.add_columns(key, table.c.headers, table.c.payload.label("body"))
    rows = read(connection, query.where(table.c.id == str(message_id)))
    count = _delete(connection, outbox, rows) if rows and not dry_run else len(rows)
    data = {"would_drop" if dry_run else "dropped": count, "messages": rows}
    if not rows:
        text = f"{message_id} is not in the outbox. It may have been sent or dropped."
        return CommandResult(data, text, ok=False)
    lines: list[str] = []
    for row in rows:
        lines += [
            f"{name}: {printable(value, sys.maxsize)}"
            for name, value in row.items()
            if value is not None
        ]
    lines.append(report_count(count, dry_run=dry_run).text)
    return CommandResult(data, "\n".join(lines))


def report_count(count: int, *, dry_run: bool) -> CommandResult:
    """Report how many rows were dropped, or would be."""
    if dry_run:
        return CommandResult({"would_drop": count}, f"{count:,} would be dropped")
    return CommandResult({"dropped": count}, f"{count:,} dropped")


class SelectedRows:
    """The rows that match the filters, except those published after this selection."""

    def __init__(
        self, connection: sa.Connection, outbox: Outbox, options: Namespace
    ) -> None:
        self._outbox = outbox
        self._table = outbox.table
        self.only_failing = bool(options.destination or options.error)
        row = outbox.table.c
        # A fixed cutoff lets the deletion end, however fast new rows arrive.
        cutoff = ago(dialect_name(connection.dialect), options.older_than or 0)
        self._conditions = [row.created_at <= connection.scalar(sa.select(cutoff))]
        if self.only_failing:
            self._conditions.append(row.retry_at.is_not(None))
        if options.destination:
            self._conditions.append(row.aggregatetype.in_(options.destination))
        if options.error:
            matches = [_contains(row.error, text) for text in options.error]
            self._conditions.append(sa.or_(*matches))

    def count(self, connection: sa.Connection) -> int:
        """Return the number of rows."""
        query = sa.select(sa.func.count()).where(*self._conditions)
        return connection.execute(skip_uncommitted(query, self._table)).scalar_one()

    def delete_batch(self, connection: sa.Connection) -> int:
        """Delete the first few rows, and return their number."""
        table = self._table
        query = sa.select(table.c.seq, table.c.id).where(*self._conditions)
        query = query.order_by(table.c.seq).limit(_BATCH_SIZE)
        rows = read(connection, skip_uncommitted(query, table))
        return _delete(connection, self._outbox, rows) if rows else 0


def _contains(column: sa.ColumnElement[str], text: str) -> sa.ColumnElement[bool]:
    """Match literal text. Case is ignored everywhere, as SQLite's LIKE ignores it."""
    # SQLAlchemy's `autoescape` omits "[", which is a wildcard on SQL Server.
    escaped = re.sub(r"([/%_\[])", r"/\1", text)
    # MySQL cannot change the case of a binary column.
    as_text = sa.cast(column, sa.Unicode(MAX_ERROR_LENGTH))
    return as_text.ilike(f"%{escaped}%", escape="/")


def _delete(
    connection: sa.Connection, outbox: Outbox, rows: Sequence[Mapping[str, object]]
) -> int:
    """Delete rows with the relay's statement, which does not wait for open writers."""
    dialect = connection.dialect
    database = outbox.inbox.backend(dialect).database
    statements = RelayStatements(outbox.table, database, dialect, _BATCH_SIZE)
    listed = {"seqs": [row["seq"] for row in rows], "ids": [row["id"] for row in rows]}
    return connection.execute(statements.delete, listed).rowcount
