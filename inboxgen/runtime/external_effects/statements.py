"""The statements that write a claim on an external effect."""

import sqlalchemy as sa

from ..claims.database import Database
from ..inbox.definition import InboxDefinition
from .leases import Leases, literal
from .marker_updates import update_marker


class LeaseStatements:
    """The statements of one inbox. Each dictionary has one for every database.

    They take the marker's key and the fencing `token`. A lease lasts for `seconds`. The
    parameter for the idempotency key has the name of its column. Those that are not
    columns have the prefix of own_parameters().
    """

    def __init__(self, inbox: InboxDefinition, leases: Leases) -> None:
        # Changes no row, but fails without the UPDATE privilege.
        self.check_privilege = (
            sa.update(inbox.table)
            .where(sa.literal_column("1 = 0"))
            .values({leases.state: leases.state})
        )
        # Inserts the marker with a lease.
        self.claim: dict[Database, sa.Insert] = {}
        # Marks the message as done.
        self.complete: dict[Database, sa.Update] = {}
        # Renews or ends the lease, and sets `new_state`.
        self.change: dict[Database, sa.Update] = {}
        # The same for a claim that is no longer leased. It also sets `new_token`.
        self.take_over: dict[Database, sa.Update] = {}
        for database in inbox.databases:
            self._add(inbox, leases, database)

    def _add(self, inbox: InboxDefinition, leases: Leases, database: Database) -> None:
        expiry = sa.text(database.clock_plus_seconds)
        one = sa.literal_column("1", sa.Integer)
        idempotency_key: sa.BindParameter[str] = sa.bindparam(
            leases.idempotency_key.name
        )
        matches_token = leases.token == sa.bindparam("inbox__token")
        own_claim = update_marker(inbox).where(matches_token, leases.is_in_progress)

        self.claim[database] = inbox.claims[database].values(
            {
                inbox.processed_at: sa.null(),
                leases.state.name: literal("in progress"),
                leases.token.name: sa.bindparam("inbox__token"),
                leases.leased_until.name: expiry,
                leases.attempt.name: one,
                leases.idempotency_key.name: idempotency_key,
            }
        )
        self.complete[database] = own_claim.values(
            {leases.state: literal("done"), inbox.processed_at: database.now()}
        )
        self.change[database] = own_claim.values(
            {
                leases.state: sa.bindparam("inbox__new_state"),
                leases.leased_until: expiry,
            }
        )
        change_unleased = self.change[database].where(leases.is_not_leased(database))
        self.take_over[database] = change_unleased.values(
            {
                leases.token: sa.bindparam("inbox__new_token"),
                leases.attempt: leases.attempt + one,
                leases.idempotency_key: idempotency_key,
            }
        )
