"""Builds the relay's SQL.

Equivalent queries can differ a hundredfold in speed. After a change, test a backlog on
each database.
"""

from typing import Any

import sqlalchemy as sa

from ..claims.database import Database
from ..support.dialects import dialect_name

_SMALL_BODY_BYTES = 8192  # Larger bodies are read once their total size is known.
_SIZE_FUNCTIONS = {"postgresql": "octet_length", "mssql": "datalength"}
_MYSQL_DIALECTS = ("mysql", "mariadb")
# Constants are not parameters, so that a prepared statement gets the same plan.
_ZERO = sa.literal_column("0", sa.Integer)
_ONE = sa.literal_column("1", sa.Integer)


def update_no_rows(table: sa.Table) -> sa.Update:
    """Return a statement that changes nothing, and fails on a read-only server."""
    return sa.update(table).where(sa.false()).values(error=sa.null())


class RelayStatements:
    """The statements for one table on one database.

    The queries for batches take the parameter `paused`, a list of destinations. The
    other statements take the lists `seqs` and `ids`. A claim is identified by its row
    and its expiry: `until` is the expiry to store, and `held_until` the stored one.
    """

    def __init__(
        self, table: sa.Table, database: Database, dialect: sa.Dialect, batch_size: int
    ) -> None:
        self._table = table
        self._dialect = dialect_name(dialect)
        row = table.c
        now = database.now()
        later = sa.text(database.clock_plus_seconds)
        instant = row.claimed_until.type
        expiry = sa.type_coerce(later, instant).label("expiry")

        is_claimed = row.claimed_until > now
        columns: list[sa.ColumnElement[Any]] = [
            row.seq,
            self._id_as_text(),
            sa.case((is_claimed, _ONE)).label("is_claimed"),
            sa.type_coerce(now, instant).label("found_at"),
            expiry,
        ]
        first: sa.Select[Any] = sa.select(*columns).limit(1)
        is_in_range = row.seq >= sa.bindparam("from_seq")
        self.find_new = self._new_rows(first, is_claimed).where(is_in_range)
        self.find_retry = self._due_rows(first, is_claimed, now)

        # A parameter, because two readings of the clock in one query can differ.
        is_live = row.claimed_until > sa.bindparam("found_at", type_=instant)
        is_foreign = is_live & (row.seq != sa.bindparam("own_seq"))
        batch = self._select_rows(is_foreign).limit(batch_size)
        self.read_new = self._new_rows(batch, is_foreign)
        self.read_retries = self._due_rows(batch, is_foreign, now)

        # The id too: after a failover, a new row can have the `seq` of a sent one.
        is_listed = self._is_in(row.seq, "seqs") & self._is_in(row.id, "ids")
        self.read_bodies = sa.select(row.seq, row.payload).where(is_listed)
        update = sa.update(table).where(is_listed)
        self.delete = sa.delete(table).where(is_listed)
        if dialect.name in _MYSQL_DIALECTS:
            # Otherwise they scan a small table, and wait for every open writer.
            hint = "FORCE INDEX (PRIMARY)"
            update = update.with_hint(hint)
            # Only the form `DELETE name FROM name` accepts a hint.
            name = dialect.identifier_preparer.format_table(table)
            self.delete = self.delete.prefix_with(name).with_hint(hint)

        is_free = row.claimed_until.is_(None) | (row.claimed_until <= now)
        is_own = row.claimed_until == sa.bindparam("held_until", type_=instant)
        until = sa.bindparam("until", type_=instant)
        self.claim = update.where(is_free).values(claimed_until=until)
        self.read_expiry = sa.select(expiry).where(is_listed)
        self.renew = update.where(is_own).values(claimed_until=until)
        self.release = update.where(is_own).values(claimed_until=sa.null())
        self.postpone = update.values(
            failed=_ONE,
            attempts=sa.func.coalesce(row.attempts, _ZERO) + _ONE,
            error=sa.bindparam("reason"),
            retry_at=later,
        )

    def _is_in(self, column: sa.Column[Any], name: str) -> sa.ColumnElement[bool]:
        """Match the rows whose column is in the list parameter `name`."""
        if self._dialect == "postgresql":
            # A parameter for each row would take most of the relay's CPU time.
            array = sa.cast(sa.bindparam(name), sa.ARRAY(column.type))
            return column == sa.any_(array)
        return column.in_(sa.bindparam(name, expanding=True))

    def _new_rows(
        self, query: sa.Select[Any], is_claimed: sa.ColumnElement[bool]
    ) -> sa.Select[Any]:
        """Select the rows that are ready for a first attempt, and all claimed rows."""
        row = self._table.c
        # Without statistics, PostgreSQL expects few rows to match IS NULL, and would
        # sort the whole table instead of reading the primary key in order.
        is_new = sa.func.coalesce(row.failed, _ZERO) != _ONE
        is_ready = is_new & self._is_not_paused() & self._is_not_held()
        # Always from the start of the table: a lower `seq` can commit at any time.
        return query.where(is_ready | is_claimed).order_by(row.seq)

    def _due_rows(
        self,
        query: sa.Select[Any],
        is_claimed: sa.ColumnElement[bool],
        now: sa.ColumnElement[Any],
    ) -> sa.Select[Any]:
        """Select the failed rows that are claimed, and then those that are due.

        A failed row has been sent before, so its predecessors are confirmed.
        """
        row = self._table.c
        is_due = (row.retry_at <= now) & self._is_not_paused()
        query = query.where(self._has_failed(self._table), is_due | is_claimed)
        # A failure changes a row's place in this order, so a claim covers all retries.
        claims_first = sa.case((is_claimed, _ZERO), else_=_ONE)
        return query.order_by(claims_first, row.attempts, row.retry_at, row.seq)

    def _is_not_paused(self) -> sa.ColumnElement[bool]:
        destination = self._table.c.aggregatetype
        return destination.not_in(sa.bindparam("paused", expanding=True))

    def _id_as_text(self) -> sa.ColumnElement[str]:
        """Select the id as a string, which is faster than a UUID object."""
        return sa.cast(self._table.c.id, sa.String(36)).label("id")

    def _select_rows(self, is_claimed: sa.ColumnElement[bool]) -> sa.Select[Any]:
        """Select what a batch needs."""
        row = self._table.c
        size_function = _SIZE_FUNCTIONS.get(self._dialect, "length")
        size = sa.Function(size_function, row.payload, type_=sa.Integer())
        is_small = size <= sa.literal_column(str(_SMALL_BODY_BYTES))
        columns: list[sa.ColumnElement[Any]] = [
            row.seq,
            self._id_as_text(),
            row.aggregatetype,
            row.aggregateid,
            row.type,
            sa.case((is_small, row.payload)).label("small_body"),
            row.headers,
            row.attempts,
            size.label("body_size"),
            sa.case((is_claimed, _ONE)).label("is_claimed"),
        ]
        return sa.select(*columns)

    def _is_not_held(self) -> sa.ColumnElement[bool]:
        """Match the rows whose destination and key have no failed row.

        This does not depend on the clock, so it is the same for all rows of a key.
        """
        row = self._table.c
        failure = self._table.alias("failure")
        if self._dialect == "sqlite":
            # It would run EXISTS for each row. CASE avoids the NULL checks of NOT IN.
            failed_keys = sa.select(failure.c.aggregateid, failure.c.aggregatetype)
            key = sa.tuple_(row.aggregateid, row.aggregatetype)
            is_failed_key = key.in_(failed_keys.where(self._has_failed(failure)))
            return sa.case((is_failed_key, _ONE), else_=_ZERO) == _ZERO
        is_held = sa.exists().where(
            self._has_failed(failure),
            failure.c.aggregateid == row.aggregateid,
            failure.c.aggregatetype == row.aggregatetype,
        )
        if self._dialect == "postgresql":
            # Under OR, it hashes the failed keys instead of planning a join.
            return row.aggregateid.is_(None) | ~is_held
        return ~is_held

    def _has_failed(self, table: sa.FromClause) -> sa.ColumnElement[bool]:
        """Match the failed rows, in the form that this database's index supports."""
        if self._dialect in (*_MYSQL_DIALECTS, "mssql"):
            return table.c.failed == _ONE
        if self._dialect == "postgresql":
            # Without statistics, it uses the index for a range, not for IS NOT NULL.
            earliest, latest = sa.text("'-infinity'"), sa.text("'infinity'")
            return table.c.retry_at.between(earliest, latest)
        return table.c.retry_at.is_not(None)
