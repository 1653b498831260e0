"""Maps SQL Server error numbers to faults.

https://learn.microsoft.com/sql/relational-databases/errors-events/database-engine-events-and-errors
https://learn.microsoft.com/azure/azure-sql/database/troubleshoot-common-errors-issues
"""

import re
from dataclasses import dataclass
from functools import cached_property

from sqlalchemy import exc

from . import DatabaseErrors, Fault, package_of
from .mssql_drivers import CONSTRAINT_VIOLATION, is_client_timeout, number_and_text

_ANY_SCHEMA = r"(?:[^.'\"»]+\.)?"
# The text around the names in an error. It can have an apostrophe inside a word.
_WORDS = r"(?:(?!PRIMARY KEY)[^'\"«(]|\b'\b)*"
# Connection errors reported by DB-Library, which pymssql uses.
_DB_LIBRARY_ERRORS = (20002, 20003, 20004, 20006, 20009, 20047)
_NOT_WRITABLE = (
    976,  # A secondary replica that allows no queries.
    978,  # A secondary replica that allows only connections with read-only intent.
    983,  # A replica that is between roles.
    3906,  # A read-only database, which includes a readable secondary.
    3908,  # A database in emergency mode.
)
# Azure SQL ended a transaction that used too much time, tempdb space or log space.
_TRANSACTION_LIMITS = (40549, 40551, 40552)
# The codes of a duplicate. The generated classifier.py is rendered from these.
UNIQUE_VIOLATIONS = {2601: "unique index", CONSTRAINT_VIOLATION: "unique constraint"}
# The numbers of an outage, by its cause.
_OUTAGES = {
    "Out of locks or memory": (701, 802, 1204, 8645, 8651),
    "Out of disk space, log space or connections": (1101, 1105, 1132, 9002, 17809),
    "Out of space for row versions or memory-optimized tables": (3966, 41823, 41840),
    "A failover left the database read-only or a secondary": _NOT_WRITABLE,
    "A replica cannot be reached or opened": (979, 981, 982, 4221),
    "The database is recovering": (615, 921, 922, 926),
    "The server is paused or restarting": (6005, 17142, 18401),
    "A replica is changing state, lacks a quorum or lags": (952, 988, 3947, 3948),
    "The login failed, or the database cannot be opened": (4060, 18456),
    "The connection was refused or lost": (20, 53, 64, 121, 233, 596, 997),
    "The socket was closed, refused or timed out": (10053, 10054, 10060, 10061),
    "The server no longer knows a transaction or prepared statement": (3971, 8179),
    "Azure SQL is throttling": (10928, 10929, 10930, 10936, 40501, 40544, 41839),
    "Azure SQL is moving the database": (40143, 40197, 40540, 40613),
    "Azure SQL has paused the database, or is resuming it": (42108, 42109),
    "Azure SQL ended a costly session": (*_TRANSACTION_LIMITS, 40550, 40553),
    "Azure SQL is too busy": (49918, 49919, 49920, 49977, 49983),
}
FAULTS = {
    # Deadlock, a snapshot's conflict with an update or DDL, or an in-memory conflict.
    **dict.fromkeys((1205, 3960, 3961, 41301, 41302, 41305, 41325), Fault.RETRY),
    601: Fault.RETRY,  # Another transaction moved the rows of a NOLOCK scan.
    # LOCK_TIMEOUT expired.
    1222: Fault.LOCK_WAIT,
    # Missing column, table, schema or permission.
    **dict.fromkeys((207, 208, 229, 230, 2760), Fault.UNDEPLOYED),
    **{number: Fault.UNAVAILABLE for group in _OUTAGES.values() for number in group},
}


@dataclass(frozen=True, kw_only=True)
class SQLServerErrors(DatabaseErrors):
    """Reads the exceptions that the packages in `drivers` define.

    Without `schema`, a table and key with the same names in any schema count as the
    inbox's.
    """

    unique_violations: tuple[int, ...]
    table: str
    keys: tuple[str, ...]
    drivers: tuple[str, ...]
    schema: str | None = None

    before_table = (r"IF [^\n]*\nDECLARE [^\n]*\nINSERT INTO",)  # The claim.
    after_table = ("W",)  # WITH, which starts a table hint.

    def read(self, error: BaseException) -> Fault | None:
        """Return the fault for a driver's exception, or None for any other."""
        if package_of(error) not in self.drivers:
            return None
        number, text = number_and_text(error)
        if number in self.unique_violations:
            is_dedup_key = self._duplicate_message.match(text)
            return Fault.UNIQUE_OURS if is_dedup_key else Fault.UNIQUE_OTHER
        if number in _DB_LIBRARY_ERRORS and package_of(error) == "pymssql":
            return Fault.UNAVAILABLE
        return FAULTS.get(number, Fault.OTHER)

    def is_read_only(self, error: BaseException) -> bool:
        """Detect a read-only database, or a replica that is not the primary."""
        if package_of(error) not in self.drivers:
            return False
        number, _ = number_and_text(error)
        return number in _NOT_WRITABLE

    def exceeds_statement_limit(self, error: BaseException) -> bool:
        """Detect the driver's query timeout, or Azure SQL's limits on a transaction."""
        # A login timeout has the same code, but no statement.
        if not isinstance(error, exc.DBAPIError) or not error.statement:
            return False
        cause = error.orig or error
        if package_of(cause) not in self.drivers:
            return False
        number, _ = number_and_text(cause)
        return is_client_timeout(cause) or number in _TRANSACTION_LIMITS

    @cached_property
    def _duplicate_message(self) -> re.Pattern[str]:
        schema = re.escape(f"{self.schema}.") if self.schema else _ANY_SCHEMA
        any_key = "|".join(map(re.escape, self.keys))
        return _message_start(schema + re.escape(self.table), f"(?:{any_key})")


def _message_start(table: str, key: str) -> re.Pattern[str]:
    """Match the start of a duplicate's error for the patterns `table` and `key`.

    Their order depends on the error's number and language. Only German can omit their
    quotes. The match ends before the duplicate value, which the sender controls.
    """
    table = rf"(?:['\"«]\s?{table}\s?['\"»]|das {table}-Objekt)"
    key = rf"(?:['\"«]\s?{key}\s?['\"»]|eindeutigen {key}-Index)"
    vendor = r"(?:\[[^\]]*\]\s?)*"  # [23000] [Microsoft][…][SQL Server]
    return re.compile(f"{vendor}{_WORDS}(?:{table}{_WORDS}{key}|{key}{_WORDS}{table})")
