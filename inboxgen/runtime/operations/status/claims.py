"""Reads, describes and resolves the markers that track external effects."""

from collections.abc import Collection, Mapping
from datetime import datetime
from typing import Any, Literal

import sqlalchemy as sa

from ...cli.advice import release_command
from ...external_effects.policies import Policy, policy_of
from ...inbox.definition import InboxDefinition
from ...support.dialects import dialect_name
from ...support.queries import ago
from .markers import Markers
from .state import KeyValues, MarkerRow

NewState = Literal["done", "in progress", "parked"]

_UNFINISHED_STATES = ("in progress", "parked", "failed")
# What happens after an attempt with an unknown result, by the claim's next state.
_NEXT_STEP = {
    "in progress": "its next delivery retries it, with the same idempotency key",
    "parked": "its next delivery, or `sweep`, parks it for manual review",
    "failed": "its next delivery, or `sweep`, marks it as failed",
}


class Claims(Markers):
    """The markers of a table that has the columns of external effects.

    `policies` is empty if the spec no longer has a consumer with such an effect. The
    five arguments after it name columns. For the others, see Markers.
    """

    def __init__(
        self,
        inbox: InboxDefinition,
        *,
        policies: Mapping[str, Policy] | None = None,
        state: str = "state",
        attempt: str = "attempt",
        token: str = "token",
        leased_until: str = "leased_until",
        reason: str = "reason",
        retention: int | None = None,
        adopted: bool = False,
        versioned: Collection[str] = (),
    ) -> None:
        super().__init__(
            inbox, retention=retention, adopted=adopted, versioned=versioned
        )
        self.policies = policies or {}
        self.state = self._state = inbox.table.c[state]
        self._attempt = inbox.table.c[attempt]
        self._token = inbox.table.c[token]
        self._leased_until = inbox.table.c[leased_until]
        self._reason = inbox.table.c[reason]

    def read_unfinished(self, connection: sa.Connection) -> list[MarkerRow]:
        """Return the claims whose effect is not done."""
        # SQLite uses the partial index only with the first term, and MySQL needs the
        # second.
        is_unfinished = sa.and_(
            self._state != sa.literal_column("'done'"),
            self._state.in_(
                [sa.literal_column(f"'{name}'") for name in _UNFINISHED_STATES]
            ),
        )
        return self.read(connection, is_unfinished)

    def resolve(
        self,
        connection: sa.Connection,
        consumer: str,
        key: KeyValues,
        state: NewState,
        started_at: datetime,
        note: str | None = None,
    ) -> bool:
        """Set the state of a claim that no worker holds, and return whether it was set.

        `started_at` is the database's time when the command began. A claim whose last
        attempt ended after that is left unchanged: the operator has not seen its
        result.
        """
        values: dict[str, object] = {self._state.key: state}
        if state == "done":
            values[self.inbox.processed_at] = ago(dialect_name(connection.dialect), 0)
        elif state == "in progress":
            # A NULL lease records that the effect did not happen.
            values[self._leased_until.key] = None
        if note is not None:
            values[self._reason.key] = note

        if dialect_name(connection.dialect) != "postgresql":
            # The column holds UTC without a time zone.
            started_at = started_at.replace(tzinfo=None)
        # The UPDATE itself checks the lease, because a worker can take over at any
        # time. An attempt that fails sets `leased_until` to the time of its end.
        had_ended = sa.or_(
            self._leased_until.is_(None), self._leased_until <= started_at
        )
        closed_states = [name for name in ("parked", "failed") if name != state]
        can_change = self._state.in_(["in progress", *closed_states])
        update = sa.update(self.inbox.table).where(
            self.matches(key), self.consumer == consumer, can_change, had_ended
        )
        return connection.execute(update.values(values)).rowcount != 0

    def describe(self, marker: MarkerRow, now: datetime) -> str:
        """Describe the current attempt, and what happens if its worker has crashed."""
        if marker.state == "done":
            return super().describe(marker, now)
        if marker.state != "in progress":
            return (
                f"{marker.state}, result unknown. If the effect happened, run "
                f"{release_command(marker.consumer, '--done')}. "
                "Otherwise run it without --done."
            )
        until = marker.leased_until
        if until is None:
            return "not applied. Its next delivery retries it."
        attempt = f"attempt {marker.attempt}"
        next_step = self._next_step(marker, now)
        if until > now:
            return (
                f"{attempt} is running, until {until:%H:%M:%S} UTC at most. "
                f"If it does not finish, {next_step}."
            )
        return f"{attempt} has an unknown result: {next_step}."

    def _next_step(self, marker: MarkerRow, now: datetime) -> str:
        policy = policy_of(self.policies, marker.consumer)
        if policy is None:  # `sweep` only closes the claims of external consumers.
            return "it needs manual review"
        if policy.window and now - marker.received_at > policy.window:
            return _NEXT_STEP["parked"]  # The idempotency key has expired.
        return _NEXT_STEP[policy.on_unknown]

    def _columns(self) -> dict[str, sa.Column[Any]]:
        return super()._columns() | {
            "state": self._state,
            "attempt": self._attempt,
            "token": self._token,
            "leased_until": self._leased_until,
            "reason": self._reason,
        }

    def _details(self, marker: MarkerRow) -> dict[str, object]:
        return {
            "attempt": marker.attempt,
            "leased_until": marker.leased_until,
            "reason": marker.reason,
        }
