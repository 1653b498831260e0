"""The statements with which `probe --live` examines the rows of a test message."""

from collections.abc import Callable
from dataclasses import KW_ONLY, dataclass
from typing import Any
from uuid import UUID, uuid4

import sqlalchemy as sa
from sqlalchemy.orm import DeclarativeBase

from ...inbox.definition import InboxDefinition, Key
from ...support.dialects import dialect_name
from ...support.queries import IDS_PER_CITUS_NODE, ago, skip_uncommitted

# The consumer names of the test marker and of a second row that acts as its effect.
# The second must sort after the first. Otherwise, MySQL would block its insert behind
# the connection that is waiting for the marker.
CONSUMER = "probe"
EFFECT = "probe's effect"
# A newer row with a higher id may simply belong to a concurrent consumer.
_CONCURRENT_SECONDS = 60


@dataclass
class Trial:
    """How to test an inbox with a message of its own. The caller must roll back."""

    inbox: InboxDefinition
    make_key: Callable[[UUID], Key]  # Derives a valid key from a random UUID.
    _: KW_ONLY
    dead_letter: type[DeclarativeBase] | None = None  # A model whose ids to check too.
    distributed: bool = False  # Whether Citus distributes the tables.

    def check_marker(self, connection: sa.Connection, key: Key) -> str | None:
        """Read back the marker that was just claimed, and return any fault."""
        inbox = self.inbox
        find = inbox.backend(connection.dialect).find
        rows = connection.execute(find, inbox.values(CONSUMER, key))
        marker = rows.mappings().first()
        if marker is None:
            return "the marker cannot be read back: check for a trigger"
        if "postgresql" not in inbox.backends:
            return None
        ids, times = inbox.table.c[inbox.id], inbox.table.c[inbox.received_at]
        return self._check_sequence(connection, ids, times, marker[ids.name])

    def write_effect(self, connection: sa.Connection, key: Key) -> None:
        """Write a row that must disappear with the marker."""
        claim = self.inbox.backend(connection.dialect).claim
        connection.execute(claim, self.inbox.values(EFFECT, key))

    def check_dead_letters(self, connection: sa.Connection) -> str | None:
        """Insert a dead letter, because PostgreSQL may hide their sequence."""
        if self.dead_letter is None or dialect_name(connection.dialect) != "postgresql":
            return None
        column = sa.inspect(self.dead_letter).columns
        row: dict[sa.Column[Any], object] = {
            column.consumer: CONSUMER,
            column.state: "failing",
            column.reason: "failed",
            column.attempts: 0,
            column.first_at: sa.func.now(),
            column.last_at: sa.func.now(),
            column.identity: uuid4().bytes * 2,
            column.headers: "{}",
            column.body: b"",
        }
        insert = sa.insert(self.dead_letter).values(row).returning(column.id)
        new_id = connection.execute(insert).scalar_one()
        return self._check_sequence(connection, column.id, column.first_at, new_id)

    def _check_sequence(
        self,
        connection: sa.Connection,
        ids: sa.Column[Any],
        times: sa.Column[Any],
        new_id: int,
    ) -> str | None:
        """Look for an older row with a higher id: then the sequence lags."""
        is_older = times < ago(dialect_name(connection.dialect), _CONCURRENT_SECONDS)
        query = sa.select(ids).where(ids > new_id, is_older)
        if self.distributed:
            next_node = new_id // IDS_PER_CITUS_NODE + 1
            query = query.where(ids < next_node * IDS_PER_CITUS_NODE)
        if connection.scalar(skip_uncommitted(query, ids.table).limit(1)):
            return f"the id sequence of table {ids.table.name} is behind the highest id"
        return None
