# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Closes the claims that no redelivery has resolved, each in its own transaction."""

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass
from typing import Any

import sqlalchemy as sa
from sqlalchemy.exc import DBAPIError

from ..claims.classifier import Fault
from ..claims.database import Database
from ..cli.log import operations_log
from ..engines.failover import leaving_read_only_server
from ..inbox.definition import InboxDefinition
from ..sessions.factories_sync import Factory, open_session
from ..sessions.flavor_sync import core_connection
from ..support.parameters import own_parameters
from .policies import Policy, idempotency_key_of, policy_of
from .sweeps import Sweeps

DEFAULT_LIMIT = 1000


@dataclass
class Sweeper:
    """Applies the `on_unknown` setting of the consumers in `policies`."""

    inbox: InboxDefinition
    statements: Sweeps
    policies: Mapping[str, Policy]  # by stored name
    _: KW_ONLY
    retention: int | None = None  # In seconds. Older messages are not redelivered.
    # Whether `replay --accept-payload` can claim under a derived consumer name.
    has_accepted_claims: bool = False
    # Returns the sessions' tenant, if the idempotency keys of new claims include it.
    find_tenant: Callable[[InboxDefinition, Factory], str] | None = None

    def sweep(self, sessions: Factory, limit: int) -> dict[str, int]:
        """Close at most `limit` claims, and return the fields of `Swept`."""
        if limit < 0:
            raise ValueError(f"limit must be 0 or greater, got {limit}")
        self._store_missing_keys(sessions)
        counts = Counter(parked=0, failed=0)
        # The final counts cannot show this, because they omit the locked claims.
        reached_limit = False
        policies = self._find_policies(sessions)
        for consumer, policy in policies.items():
            state = policy.on_unknown
            if state in ("parked", "failed"):
                ids = self._select(
                    sessions,
                    self.statements.expired,
                    consumer=consumer,
                    limit=limit - counts.total(),
                )
                reached_limit |= counts.total() + len(ids) == limit
                counts[state] += self._close(sessions, consumer, ids, state)
            if self.retention is not None:
                ids = self._select(
                    sessions,
                    self.statements.abandoned,
                    consumer=consumer,
                    limit=limit - counts.total(),
                    seconds=-self.retention,
                )
                reached_limit |= counts.total() + len(ids) == limit
                counts["abandoned"] += self._close(sessions, consumer, ids, "parked")
        if reached_limit:
            operations_log(self.inbox).warning(
                "sweep stopped at its limit of %d, so more claims may remain. "
                "Run it again, or raise the limit",
                limit,
            )
        return dict(counts)

    def _find_policies(self, sessions: Factory) -> dict[str, Policy]:
        """Return the policies by stored name, including those of accepted payloads."""
        policies = dict(self.policies)
        if self.has_accepted_claims:
            query = self.statements.open_consumers()
            for (name,) in self._select(sessions, lambda _: query):
                if policy := policy_of(self.policies, name):
                    policies[name] = policy
        return policies

    def _store_missing_keys(self, sessions: Factory) -> None:
        """Store the keys that earlier releases computed, so the spec can change."""
        query, update = self.statements.without_key(), self.statements.store_key()
        for marker_id, consumer, attempt, *values in self._select(
            sessions, lambda _: query
        ):
            # Releases that did not store the key computed it without the tenant.
            tenant = None
            if self.find_tenant and not attempt:
                tenant = self.find_tenant(self.inbox, sessions)
            key = idempotency_key_of(self.inbox.name, consumer, values, tenant)
            self._update(sessions, lambda _: update, consumer, marker_id, new_key=key)

    def _close(
        self, sessions: Factory, consumer: str, ids: list[Sequence[Any]], state: str
    ) -> int:
        """Set these claims to `state`, and return how many changed."""
        close_claim = self.statements.close_claim
        count = 0
        for (marker_id,) in ids:
            if self._update(
                sessions, close_claim, consumer, marker_id, new_state=state
            ):
                operations_log(self.inbox).warning(
                    "%s, marker %s: %s; its effect may have happened",
                    self.inbox.name_in_spec(consumer),
                    marker_id,
                    state,
                )
                count += 1
        return count

    def _select(
        self,
        sessions: Factory,
        query_for: Callable[[Database], sa.Select[Any]],
        **parameters: object,
    ) -> list[Sequence[Any]]:
        with open_session(self.inbox, sessions) as session:
            connection = session.connection(bind_arguments=dict(self.inbox.bind))
            query = query_for(self.inbox.backend(connection.dialect).database)
            return list(connection.execute(query, own_parameters(**parameters)))

    def _update(
        self,
        sessions: Factory,
        update_for: Callable[[Database], sa.Update],
        consumer: str,
        marker_id: int,
        **values: str,
    ) -> bool:
        """Update one claim in its own transaction, and return whether it changed."""
        inbox = self.inbox
        try:
            with open_session(inbox, sessions) as session, session.begin():
                connection = session.connection(bind_arguments=dict(inbox.bind))
                update = update_for(inbox.backend(connection.dialect).database)
                engine = core_connection(connection).engine
                with leaving_read_only_server(inbox, engine):
                    return self.statements.update(
                        connection, update, marker_id, **values
                    )
        except DBAPIError as error:
            if inbox.classifier.diagnose(error) not in (Fault.RETRY, Fault.LOCK_WAIT):
                raise
            # A worker or another sweep is updating this row.
            operations_log(inbox).warning(
                "%s, marker %s: skipped: %s",
                inbox.name_in_spec(consumer),
                marker_id,
                error.orig,
            )
            return False
