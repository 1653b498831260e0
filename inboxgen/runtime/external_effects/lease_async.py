"""A worker's lease on a marker, and the part of it that a handler sees."""

import time
from collections.abc import Mapping
from datetime import timedelta
from secrets import token_hex
from typing import Any

import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncSession

from ..claims.database import Database
from ..consume.marking_async import Marking
from ..consume.restart_async import run_restartable
from ..consume.transactions_async import transaction
from ..inbox.definition import Codec, InboxDefinition, Key, MarkerStatement
from ..inbox.outcomes import Report
from ..sessions.factories_async import Factory, as_scoped, require_factory, unscoped
from .effects import ExternalEffects, tenant_of
from .leases import Found
from .policies import idempotency_key_of, policy_of


class LeaseLost(Exception):
    """The lease expired and this worker lost the claim. The handler must stop."""


class Lease:
    """The writes of one worker to the marker of one message."""

    def __init__(
        self,
        effects: ExternalEffects,
        sessions: Factory,
        consumer: str,
        key: Key,
        fingerprint: str | None = None,
    ) -> None:
        policy = policy_of(effects.policies, consumer)
        if policy is None:
            raise KeyError(consumer)
        self.effects = effects
        self.policy = policy
        self.scoped = as_scoped(sessions)
        # The handler may leave a scoped session in a transaction of its own.
        self.sessions = unscoped(require_factory(sessions, "`effect: external`"))
        self.consumer = consumer
        self.key = key
        self.fingerprint = fingerprint
        self.label = f"{effects.inbox.name_in_spec(consumer)}, {key}"
        # The fencing token: updates match the marker only while it holds this value.
        self.token = token_hex(16)
        self._deadline = 0.0

    def remaining(self) -> timedelta:
        """Return the time left on the lease."""
        return timedelta(seconds=max(0.0, self._deadline - time.monotonic()))

    def idempotency_key(self, tenant: str | None = None) -> str:
        """Compute the message's idempotency key."""
        key_values = self.key.columns().values()
        name = self.effects.inbox.name
        return idempotency_key_of(name, self.consumer, key_values, tenant)

    def marking(self, codec: Codec[Any] | None = None) -> Marking[AsyncSession, Any]:
        """Return the transactions on the marker."""
        inbox = self.effects.inbox
        return Marking(
            inbox, self.sessions, self.consumer, self.key, self.fingerprint, codec
        )

    def found(self, report: Report[object]) -> Found | None:
        """Return the claim that a statement found instead of writing the marker."""
        return self.effects.leases.found(report.marker) if report.marker else None

    async def write(
        self,
        statement: Mapping[Database, sa.Insert | sa.Update],
        seconds: int | None,
        values: Mapping[str, str | None],
    ) -> Report[None]:
        """Execute `statement` in its own transaction. It is "processed" if it wrote."""
        step = MarkerStatement(
            statement, {"inbox__token": self.token, "inbox__seconds": seconds, **values}
        )
        is_new_claim = statement is self.effects.statements.claim
        # Read the clock first, so that this deadline is never after the database's.
        started = time.monotonic()
        report = await self.marking().consume_anew(
            is_new_claim, self._after_write, step
        )
        if report.status == "processed":
            self._deadline = started + (seconds or 0)
        return report

    async def _after_write(self, session: AsyncSession, is_new_claim: bool) -> None:
        """Fail before the effect, not after it, if the database user lacks UPDATE."""
        if is_new_claim:
            bind = self.effects.inbox.bind
            connection = await session.connection(bind_arguments=dict(bind))
            await connection.execute(self.effects.statements.check_privilege)


class BaseClaim:
    """What a handler can do with its lease. The generated `Claim` describes it."""

    def __init__(self, lease: Lease) -> None:
        self.lease = lease
        self.attempt = 1
        self.idempotency_key = lease.idempotency_key()

    def remaining(self) -> timedelta:
        """Return the time left on the lease. Use it as the timeout of your calls."""
        return self.lease.remaining()

    async def extend(self) -> None:
        """Renew the lease. Raise LeaseLost if this worker no longer holds the claim."""
        lease = self.lease
        change = lease.effects.statements.change
        seconds = lease.policy.lease
        report = await lease.write(change, seconds, {"inbox__new_state": "in progress"})
        if report.status != "processed":
            raise LeaseLost(
                f"{lease.label}: the lease of {seconds}s could not be "
                "renewed. Call extend() earlier, or increase `lease` in the spec."
            )


async def find_tenant(inbox: InboxDefinition, sessions: Factory) -> str:
    """Return the name of the schema that holds these sessions' inbox table."""
    return await run_restartable(inbox, sessions, _read_tenant, inbox, sessions)


async def _read_tenant(inbox: InboxDefinition, sessions: Factory) -> str:
    async with transaction(inbox, sessions) as (_session, connection, _guard):
        return await connection.run_sync(tenant_of, inbox.table)
