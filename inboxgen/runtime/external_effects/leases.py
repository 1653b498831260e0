"""Reads the marker columns that track an external effect.

Every consumer of a table with these columns needs this, because its marker may have
been written while its effect was external.
"""

from collections.abc import Sequence
from datetime import datetime, timedelta
from typing import Any, NamedTuple, Never

import sqlalchemy as sa

from ..claims.database import Database
from ..inbox.definition import InboxDefinition, MarkerStatement, Model, table_of
from ..inbox.outcomes import Report
from .marker_updates import update_marker


class Found(NamedTuple):
    """The state of a possibly unfinished claim at the database time `now`."""

    received_at: datetime
    state: str
    token: str | None
    leased_until: datetime | None
    attempt: int | None
    idempotency_key: str | None
    now: datetime

    @property
    def left(self) -> timedelta:
        """The time left on the lease, or zero if it has expired or was released."""
        return max((self.leased_until or self.now) - self.now, timedelta())

    @property
    def is_expired(self) -> bool:
        """Whether another worker may take over. Only this inbox writes a token."""
        return self.state == "in progress" and bool(self.token) and not self.left


class Leases:
    """The lease columns of the inbox table. The arguments are their names.

    `staged` is true if a consumer switches to an external effect in the next release.
    """

    def __init__(
        self,
        marker: Model,
        *,
        received_at: str = "received_at",
        state: str = "state",
        token: str = "token",
        leased_until: str = "leased_until",
        attempt: str = "attempt",
        idempotency_key: str = "claim_idempotency_key",
        staged: bool = False,
    ) -> None:
        column = table_of(marker).c
        self.received_at = column[received_at]
        self.state = column[state]
        self.token = column[token]
        self.leased_until = column[leased_until]
        self.attempt = column[attempt]
        self.idempotency_key = column[idempotency_key]
        self._staged = staged
        self._found_columns = (
            self.received_at,
            self.state,
            self.token,
            self.leased_until,
            self.attempt,
            self.idempotency_key,
        )
        # For statements on one marker. COALESCE keeps the planner from choosing the
        # index of unfinished markers, through which it would read and lock the claims
        # of other workers.
        unindexed_state = sa.func.coalesce(self.state, literal(""))
        self.is_in_progress = unindexed_state == literal("in progress")

    def is_not_leased(self, database: Database) -> sa.ColumnElement[bool]:
        """Return the condition that a claim was released, or its lease has expired."""
        return sa.or_(self.leased_until.is_(None), self.leased_until <= database.now())

    def columns(self, database: Database) -> Sequence[sa.ColumnElement[Any]]:
        """Return what a lookup must select. Leases use the database's clock."""
        return [*self._found_columns, database.now().label("inbox__now")]

    def found(self, marker: sa.RowMapping) -> Found:
        """Return the state of the claim in a marker that a lookup has read."""
        values = [marker[column.name] for column in self._found_columns]
        return Found._make([*values, marker["inbox__now"]])

    def read(self, marker: sa.RowMapping) -> Report[Never] | None:
        """Report a marker whose effect is not done. Return None for any other."""
        if marker[self.state.name] == "done":
            return None
        found = self.found(marker)
        # If staged, an instance of the next release resumes even an expired claim.
        if found.state == "in progress" and (found.left or self._staged):
            return Report("in progress", retry_after=found.left, marker=marker)
        return Report("parked", marker=marker)

    def is_released(self, marker: sa.RowMapping) -> bool:
        """Return whether the marker is a claim whose external effect did not happen."""
        is_open = marker[self.state.name] == "in progress"
        return bool(is_open) and not marker[self.leased_until.name]

    def complete_released(self, inbox: InboxDefinition) -> MarkerStatement:
        """Take over a released claim, for an effect that is now in the transaction."""
        released = update_marker(inbox).where(
            self.token.is_not(None), self.is_in_progress, self.leased_until.is_(None)
        )
        done = released.values({self.state: literal("done"), self.token: sa.null()})
        statements = {
            database: done.values({inbox.processed_at: database.now()})
            for database in inbox.databases
        }
        return MarkerStatement(statements, {})


def literal(state: str) -> sa.ColumnElement[Any]:
    """Return a state as an SQL literal, which a partial index can match."""
    return sa.literal_column(f"'{state}'")
