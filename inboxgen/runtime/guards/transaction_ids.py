"""Recognizes the marker's transaction on asyncpg by its PostgreSQL transaction id.

The claim returns the id, which saves the round trip that sets a savepoint.
"""

from sqlalchemy import Connection, Insert, Update, exc

from . import AtomicityError
from .asyncpg_commits import CheckedCommits
from .guard import TRANSACTION_ENDED, Guard

# It reads no table, so it takes no predicate lock at SERIALIZABLE.
_CURRENT_ID = "SELECT txid_current_if_assigned()"
# Citus rejects txid_current() in RETURNING, and the spec may not know that its table is
# distributed. Only a restart can load Citus, so each connection is asked once.
_HAS_CITUS = "SELECT current_setting('citus.version', true) IS NOT NULL"
_HAS_CITUS_KEY = __name__  # in Connection.info


def can_return_id(
    connection: Connection, guard: Guard, statement: Insert | Update
) -> bool:
    """Return whether `statement` can return an id that proves the marker intact."""
    if connection.dialect.driver != "asyncpg" or statement is not guard.backend.claim:
        return False
    # A transaction that has already begun may have a savepoint. A rollback to that
    # would remove the marker and keep the id.
    if not guard.driver.has_left_transaction(connection):
        return False
    info = guard.connection_info
    if _HAS_CITUS_KEY not in info:
        info[_HAS_CITUS_KEY] = connection.exec_driver_sql(_HAS_CITUS).scalar()
    return not info[_HAS_CITUS_KEY]


def claim_returning_id(connection: Connection, guard: Guard) -> bool:
    """Execute the claim. If it writes its row, the id replaces the savepoint."""
    claim = guard.backend.claim_returning_id
    assert claim is not None  # every PostgreSQL backend has one
    try:
        guard.transaction_id = connection.scalar(claim, guard.marker)
    except exc.DBAPIError:
        # A connection to a pooler can outlast a restart of the server.
        guard.connection_info.pop(_HAS_CITUS_KEY, None)
        raise
    if guard.transaction_id is None:
        return False
    guard.uses_savepoint = False
    if isinstance(guard.driver_connection, CheckedCommits):
        guard.driver_connection.expected_id = guard.transaction_id
    return True


def check_id(guard: Guard) -> None:
    """Raise unless the claim's transaction is intact, or the COMMIT will check."""
    driver = guard.driver_connection
    if isinstance(driver, CheckedCommits) and driver.will_check(guard.transaction_id):
        return
    if guard.connection.exec_driver_sql(_CURRENT_ID).scalar() != guard.transaction_id:
        raise AtomicityError(TRANSACTION_ENDED)
