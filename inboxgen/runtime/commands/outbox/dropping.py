"""Deletes messages from the outbox without sending them."""

import sys
from collections.abc import Mapping, Sequence
from uuid import UUID

import sqlalchemy as sa

from ...outbox.definition import Outbox
from ...outbox.statements import RelayStatements
from ...queries import ago, read, skip_uncommitted
from ...text import printable
from ..results import CommandResult
from .backlog import select_summaries

_BATCH_SIZE = 500  # below SQL Server's lock escalation and its limit on parameters


def drop_message(
    connection: sa.Connection, outbox: Outbox, message_id: UUID, *, with_body: bool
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
    if not rows:
        text = f"{message_id} is not in the outbox. A relay may have sent it."
        return CommandResult({"dropped": 0, "messages": []}, text, ok=False)
    dropped = _delete(connection, outbox, rows)
    lines: list[str] = []
    for row in rows:
        lines += [
            f"{name}: {printable(value, sys.maxsize)}"
            for name, value in row.items()
            if value is not None
        ]
    lines.append(f"{dropped:,} dropped")
    return CommandResult({"dropped": dropped, "messages": rows}, "\n".join(lines))


class OldRows:
    """The rows that had reached an age when this object was created."""

    def __init__(self, connection: sa.Connection, outbox: Outbox, seconds: int) -> None:
        self._outbox = outbox
        self._table = outbox.table
        # A fixed cutoff lets the deletion end, however fast new rows arrive.
        cutoff = connection.scalar(sa.select(ago(connection.dialect.name, seconds)))
        self._is_old = outbox.table.c.created_at <= cutoff

    def count(self, connection: sa.Connection) -> int:
        """Return the number of rows."""
        query = sa.select(sa.func.count()).where(self._is_old)
        return connection.execute(skip_uncommitted(query, self._table)).scalar_one()

    def delete_batch(self, connection: sa.Connection) -> int:
        """Delete the first few rows, and return their number."""
        table = self._table
        query = sa.select(table.c.seq, table.c.id).where(self._is_old)
        query = query.order_by(table.c.seq).limit(_BATCH_SIZE)
        rows = read(connection, skip_uncommitted(query, table))
        return _delete(connection, self._outbox, rows) if rows else 0


def _delete(
    connection: sa.Connection, outbox: Outbox, rows: Sequence[Mapping[str, object]]
) -> int:
    """Delete rows with the relay's statement, which does not wait for open writers."""
    dialect = connection.dialect
    database = outbox.inbox.backend(dialect).database
    statements = RelayStatements(outbox.table, database, dialect, _BATCH_SIZE)
    listed = {"seqs": [row["seq"] for row in rows], "ids": [row["id"] for row in rows]}
    return connection.execute(statements.delete, listed).rowcount
