"""The consumers whose effect is outside the database, such as sending an email."""

from collections.abc import Mapping
from inspect import isasyncgen, isawaitable, iscoroutine, isgenerator

import sqlalchemy as sa

from ..inbox.definition import InboxDefinition
from ..support.dialects import dialect_name
from .leases import Leases
from .policies import Policy
from .statements import LeaseStatements

# Selects the schema in which a connection finds the inbox table.
_CURRENT_SCHEMA = {
    "postgresql": (
        "SELECT nspname FROM pg_namespace n JOIN pg_class c ON c.relnamespace = n.oid "
        "WHERE c.oid = to_regclass(quote_ident(:table))"
    ),
    "mysql": "SELECT DATABASE()",
    "mariadb": "SELECT DATABASE()",
    "mssql": "SELECT SCHEMA_NAME()",
}


class ExternalEffects:
    """What the external consumers of one inbox share.

    Args:
        policies: The settings of each consumer, by stored name.
        not_applied: The exceptions with which a handler reports that it had no effect.
        tenant_keys: Whether the idempotency keys of new claims include the tenant.
    """

    def __init__(
        self,
        inbox: InboxDefinition,
        leases: Leases,
        policies: Mapping[str, Policy],
        *,
        not_applied: tuple[type[Exception], ...],
        tenant_keys: bool = False,
    ) -> None:
        self.inbox = inbox
        self.leases = leases
        self.policies = policies
        self.not_applied = not_applied
        self.tenant_keys = tenant_keys
        self.statements = LeaseStatements(inbox, leases)


def tenant_of(connection: sa.Connection, table: sa.Table) -> str:
    """Return the name of the schema in which the connection finds the inbox table."""
    if translated := connection.schema_for_object(table):
        return translated
    query = sa.text(_CURRENT_SCHEMA[dialect_name(connection.dialect)])
    return str(connection.scalar(query, {"table": table.name}))


def reject_deferred_work(result: object, *, is_async: bool) -> None:
    """Raise TypeError if the handler returned work that has yet to run."""
    if iscoroutine(result):
        result.close()  # the error below replaces the "never awaited" warning
    if isawaitable(result) or isgenerator(result) or isasyncgen(result):
        fix = "await the call" if is_async else "set `api: async` to await calls"
        raise TypeError(
            f"the handler returned {type(result).__name__} instead of doing its work: "
            f"{fix}, and do not use yield"
        )
