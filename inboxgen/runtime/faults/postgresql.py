"""Maps PostgreSQL's SQLSTATE codes to faults.

https://www.postgresql.org/docs/current/errcodes-appendix.html
"""

import re
from dataclasses import dataclass
from typing import NamedTuple

from . import DatabaseErrors, Fault, package_of
from .postgresql_drivers import (
    ErrorFields,
    error_fields,
    is_asyncpg_network_error,
    is_connection_error,
)

# Citus appends a shard id to the names of the tables and keys that it manages.
_SHARD_SUFFIX = re.compile(r"_[0-9]{6,}")
# The only quoted name in a primary message. Translations use different quotes.
_QUOTED_SHARD_KEY = re.compile(r'[^"«»]*["«»]\s?(?P<key>.+)_[0-9]+\s?["«»][^"«»]*')
_FEATURE_NOT_SUPPORTED = "0A000"
_READ_ONLY_SQL_TRANSACTION = "25006"
# Citus reports a worker that is lost at COMMIT as an internal error from these.
_CITUS_COMMIT_ROUTINES = (
    "MarkRemoteTransactionFailed",
    "CheckRemoteTransactionsHealth",
    "ErrorIfPostCommitFailedShardPlacements",
)
# The code of a duplicate. The generated classifier.py is rendered from it.
UNIQUE_VIOLATIONS = {"23505": "unique_violation"}
# A two-character key matches a whole class of codes.
FAULTS = {
    "55P03": Fault.LOCK_WAIT,  # lock_not_available
    "40001": Fault.RETRY,  # serialization_failure
    "40P01": Fault.RETRY,  # deadlock_detected
    "3F000": Fault.UNDEPLOYED,  # invalid_schema_name
    "42501": Fault.UNDEPLOYED,  # insufficient_privilege
    "42703": Fault.UNDEPLOYED,  # undefined_column
    "42P01": Fault.UNDEPLOYED,  # undefined_table
    "42P10": Fault.UNDEPLOYED,  # invalid_column_reference: no key matches ON CONFLICT
    "08": Fault.UNAVAILABLE,  # connection_exception
    _READ_ONLY_SQL_TRANSACTION: Fault.UNAVAILABLE,  # after a failover
    "25P03": Fault.UNAVAILABLE,  # idle_in_transaction_session_timeout
    "25P04": Fault.UNAVAILABLE,  # transaction_timeout
    "26000": Fault.UNAVAILABLE,  # invalid_sql_statement_name, behind a pooler
    "28": Fault.UNAVAILABLE,  # invalid_authorization_specification
    "3D000": Fault.UNAVAILABLE,  # invalid_catalog_name: unknown database
    "42P05": Fault.UNAVAILABLE,  # duplicate_prepared_statement, behind a pooler
    "53": Fault.UNAVAILABLE,  # insufficient_resources
    "57": Fault.UNAVAILABLE,  # operator_intervention: canceled or shut down
    "58": Fault.UNAVAILABLE,  # system_error
}
# A canceled statement, the two transaction timeouts, and temp_file_limit.
_STATEMENT_LIMITS = ("57014", "25P03", "25P04", "53400")


class UnconfirmedCommit(Exception):
    """The primary has committed, but its synchronous standby has not confirmed that."""


class Partitions(NamedTuple):
    """The names of a partition's table and keys, which its number follows."""

    table: str
    keys: tuple[str, ...]


@dataclass(frozen=True, kw_only=True)
class PostgreSQLErrors(DatabaseErrors):
    """Reads the exceptions that the packages in `drivers` define.

    Without `schema`, a table and key with the same names in any schema count as the
    inbox's. `distributed` is true for a table that Citus distributes.
    """

    unique_violation: str
    table: str
    keys: tuple[str, ...]
    drivers: tuple[str, ...]
    schema: str | None = None
    partitions: Partitions | None = None
    distributed: bool = False

    def read(self, error: BaseException) -> Fault | None:
        """Return the fault for a driver's exception, or None for any other."""
        if isinstance(error, UnconfirmedCommit):
            return Fault.UNAVAILABLE
        if "asyncpg" in self.drivers and is_asyncpg_network_error(error):
            return Fault.UNAVAILABLE
        if package_of(error).removesuffix("_pool") not in self.drivers:  # psycopg_pool
            return None
        fields = error_fields(error)
        sqlstate = fields.sqlstate
        if sqlstate is None:
            return Fault.UNAVAILABLE if is_connection_error(error) else Fault.OTHER
        if sqlstate == self.unique_violation:
            is_dedup_key = self._is_dedup_key(fields)
            return Fault.UNIQUE_OURS if is_dedup_key else Fault.UNIQUE_OTHER
        if _is_stale_plan(fields) or fields.routine in _CITUS_COMMIT_ROUTINES:
            return Fault.UNAVAILABLE
        if self.partitions and fields.routine == "ExecFindPartition":
            return Fault.UNDEPLOYED  # The row's partition is missing.
        return FAULTS.get(sqlstate) or FAULTS.get(sqlstate[:2], Fault.OTHER)

    def is_read_only(self, error: BaseException) -> bool:
        """Detect a standby, or a server whose transactions default to read-only."""
        if package_of(error) not in self.drivers:
            return False
        return error_fields(error).sqlstate == _READ_ONLY_SQL_TRANSACTION

    def exceeds_statement_limit(self, error: BaseException) -> bool:
        """Detect a canceled statement, a transaction timeout, or temp_file_limit."""
        if package_of(error) not in self.drivers:
            return False
        return error_fields(error).sqlstate in _STATEMENT_LIMITS

    def _is_dedup_key(self, fields: ErrorFields) -> bool:
        if self.distributed and fields.constraint is None:
            # Citus relays a worker's error without the name fields. The primary message
            # is safe to read, because the duplicate value is only in the detail.
            quoted = _QUOTED_SHARD_KEY.fullmatch(fields.message or "")
            return quoted is not None and quoted["key"] in self.keys
        if self.schema and fields.schema != self.schema:
            return False
        table = fields.table or ""
        if self.partitions and table.startswith(self.partitions.table):
            number = table.removeprefix(self.partitions.table)
            return fields.constraint in [key + number for key in self.partitions.keys]
        suffix = table.removeprefix(self.table)
        if _SHARD_SUFFIX.fullmatch(suffix):
            return fields.constraint in [key + suffix for key in self.keys]
        return table == self.table and fields.constraint in self.keys


def _is_stale_plan(fields: ErrorFields) -> bool:
    """Detect "cached plan must not change result type".

    A migration changed the table after the statement was prepared.
    """
    is_unsupported = fields.sqlstate == _FEATURE_NOT_SUPPORTED
    return is_unsupported and fields.routine == "RevalidateCachedQuery"
