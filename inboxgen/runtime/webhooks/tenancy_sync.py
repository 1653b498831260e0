# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Notes a route's tenant in its request, and compares a replay's with that."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from sqlalchemy.orm import Session

from ..application.tenant_names import TenantNames, named_like_tenants
from ..dead_letters.store import DeadLetters
from ..decoding.delivery import Delivery
from ..sessions.factories_sync import Factory, existing_session, open_session
from .queue.tenancy import TENANCY_HEADER, explain_replay, names_of, tenancy_of


@dataclass(frozen=True)
class RouteTenancy:
    """Guards an inbox whose tenants share its tables, and so its workers."""

    letters: DeadLetters[Any]
    has_worker: bool = False  # The worker compares a new session's values too.
    # With Flask, this takes the request's scoped session, if it has one.
    names_in_request: Callable[[Session | None], TenantNames] | None = None

    def add_to(self, sessions: Factory, delivery: Delivery) -> Delivery:
        """Return the delivery with the headers that a worker or a replay checks."""
        names = TenantNames()
        if self.names_in_request:
            names = self.names_in_request(existing_session(sessions))
        tenancy = self._own(sessions)
        if self.has_worker and tenancy:
            added = {**names.as_headers(), TENANCY_HEADER: tenancy}
        else:
            added = names._replace(tenancy=named_like_tenants(tenancy)).as_headers()
        return (
            delivery.with_headers({**delivery.headers, **added}) if added else delivery
        )

    def problem(self, sessions: Factory, delivery: Delivery) -> str | None:
        """Return why a replay with these sessions must not handle the request."""
        if not names_of(delivery):
            return None
        return explain_replay(delivery, self._own(sessions))

    def _own(self, sessions: Factory) -> dict[str, object]:
        with open_session(self.letters.inbox, sessions) as session:
            return tenancy_of(self.letters, session)
