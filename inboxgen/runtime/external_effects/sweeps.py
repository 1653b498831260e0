"""Finds and updates the claims that no worker holds any more."""

from typing import Any

import sqlalchemy as sa

from ..claims.database import Database
from ..inbox.definition import InboxDefinition
from ..support.parameters import own_parameters
from ..support.queries import skip_uncommitted
from .leases import Leases, literal
from .marker_updates import ExplicitUpdate

_UNFINISHED_STATES = ("in progress", "parked", "failed")


class Sweeps:
    """The statements of `sweep`. `shard_column` distributes the table on Citus.

    The queries for claims take `consumer` and `limit`, and return marker ids. The
    updates take such an id as `claim`: execute them with update(). Each of these names
    has the prefix of own_parameters().
    """

    def __init__(
        self, inbox: InboxDefinition, leases: Leases, shard_column: str | None = None
    ) -> None:
        self._inbox = inbox
        self._leases = leases
        self._id = inbox.table.c[inbox.id]
        self._consumer = inbox.table.c[inbox.consumer]
        self._shard_column = inbox.table.c[shard_column] if shard_column else None
        # SQLite uses a partial index only if the query repeats its condition.
        self._is_unfinished = leases.state != literal("done")
        self._is_open = self._is_unfinished & (leases.state == literal("in progress"))

    def expired(self, database: Database) -> sa.Select[Any]:
        """Find the claims whose lease has expired."""
        return self._open_claims().where(self._leases.leased_until <= database.now())

    def abandoned(self, database: Database) -> sa.Select[Any]:
        """Find the claims that are too old to be redelivered. `seconds` is negative."""
        cutoff = sa.text(database.clock_plus_seconds)
        return self._open_claims().where(
            self._leases.is_not_leased(database), self._leases.received_at <= cutoff
        )

    def open_consumers(self) -> sa.Select[Any]:
        """Find the consumer names that have open claims."""
        return self._select(self._consumer).where(self._is_open).distinct()

    def without_key(self) -> sa.Select[Any]:
        """Find the unfinished markers that were written without an idempotency key.

        A row has the id, the consumer, the attempt, and then the message's key.
        """
        leases = self._leases
        message_key = self._inbox.unique_key[:-1]  # the consumer is last
        markers = self._select(self._id, self._consumer, leases.attempt, *message_key)
        return markers.where(
            self._is_unfinished,
            leases.state.in_([literal(state) for state in _UNFINISHED_STATES]),
            leases.idempotency_key.is_(None),
        )

    def close_claim(self, database: Database) -> sa.Update:
        """Park or fail a claim, by setting it to `new_state`."""
        leases = self._leases
        update = self._update_unlocked(
            leases.is_in_progress, leases.is_not_leased(database)
        )
        return update.values({leases.state: sa.bindparam("inbox__new_state")})

    def store_key(self) -> sa.Update:
        """Store a missing idempotency key, which is the parameter `new_key`."""
        column = self._leases.idempotency_key
        update = self._update_unlocked(column.is_(None))
        return update.values({column: sa.bindparam("inbox__new_key")})

    def find_shard_value(self) -> sa.Select[Any] | None:
        """Read the distribution column of a claim, if the table has one."""
        if self._shard_column is None:
            return None
        return sa.select(self._shard_column).where(
            self._id == sa.bindparam("inbox__claim")
        )

    def update(
        self, connection: sa.Connection, /, update: sa.Update, claim: int, **values: str
    ) -> bool:
        """Execute close_claim() or store_key(), and return whether the row changed."""
        parameters = own_parameters(claim=claim, **values)
        # Citus locks rows only if a statement is limited to one shard.
        if (query := self.find_shard_value()) is not None:
            shard_value = connection.scalar(query, own_parameters(claim=claim))
            if shard_value is None:
                return False
            parameters |= own_parameters(shard_value=shard_value)
        return bool(connection.execute(update, parameters).rowcount)

    def _select(self, *columns: sa.ColumnElement[Any]) -> sa.Select[Any]:
        """Select markers without waiting for those of running handlers."""
        return skip_uncommitted(sa.select(*columns), self._inbox.table)

    def _open_claims(self) -> sa.Select[Any]:
        return (
            self._select(self._id)
            .where(self._consumer == sa.bindparam("inbox__consumer"), self._is_open)
            .order_by(self._id)
            .limit(sa.bindparam("inbox__limit", type_=sa.Integer))
        )

    def _update_unlocked(self, *conditions: sa.ColumnElement[bool]) -> sa.Update:
        """Update one marker by id. Skip it if it is locked: a sweep never waits."""
        table = self._inbox.table
        in_shard: list[sa.ColumnElement[bool]] = []
        if self._shard_column is not None:
            in_shard.append(self._shard_column == sa.bindparam("inbox__shard_value"))
        unlocked = (
            sa.select(self._id)
            .where(self._id == sa.bindparam("inbox__claim"), *conditions, *in_shard)
            .with_for_update(skip_locked=True)
            # Under READ_COMMITTED_SNAPSHOT, READPAST needs READCOMMITTEDLOCK.
            .with_hint(table, "WITH (UPDLOCK, READPAST, READCOMMITTEDLOCK)", "mssql")
        )
        # MySQL can read the updated table only through a derived table. With IN instead
        # of =, it locks every row.
        claim_id = sa.select(unlocked.subquery("free")).scalar_subquery()
        return ExplicitUpdate(table).where(self._id == claim_id, *in_shard)
