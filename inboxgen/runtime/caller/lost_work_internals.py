"""Make the caller's commit fail after its transaction's work has been lost.

SQLAlchemy silently skips the commit of a transaction that has been rolled back, and its
events cannot stop every rollback. This module therefore sets private attributes.
"""

from contextlib import suppress
from functools import partial
from typing import Any

from sqlalchemy import Connection, NestedTransaction, RootTransaction
from sqlalchemy.orm.session import Session, SessionTransaction, SessionTransactionState

from ..private_names import require_names

_require = partial(
    require_names, library="SQLAlchemy", purpose="fail a commit whose work was lost"
)
_require(Connection, "_transaction", "_dbapi_connection")
_require(NestedTransaction, "_savepoint")
_require(Session, "_transaction")
_require(SessionTransaction, "_state", "_rollback_exception")
_require(SessionTransaction, "_transaction_is_active", "_transaction_is_closed")
_require(SessionTransactionState, "DEACTIVE")


def fail_session_commit(transaction: SessionTransaction) -> None:
    """Make the end of a `with` statement for `transaction` attempt the commit."""
    private: Any = transaction
    private._transaction_is_active = lambda: not private._transaction_is_closed()


def restore_as_failed(root: SessionTransaction, reason: Exception) -> None:
    """Give a session its ended transaction back, in the state after a failed flush."""
    # Discard what the block wrote after the rollback, because it has no marker.
    if replacement := root.session.get_transaction():
        with suppress(Exception):  # it must not hide the block's error
            replacement.rollback()
    private: Any = root
    private._state = SessionTransactionState.DEACTIVE
    private._rollback_exception = reason
    private.session._transaction = root


def fail_connection_commit(transaction: RootTransaction) -> None:
    """Roll back on the server, and make SQLAlchemy raise PendingRollbackError."""
    connection: Any = transaction.connection
    if connection.closed:
        return
    # The caller can own the connection, as in `with engine.begin()`.
    connection._transaction = transaction
    transaction.is_active = True
    if connection.dialect.name == "sqlite" and not connection.invalidated:
        # Return it to the pool, because closing it would delete an in-memory database.
        connection.connection.rollback()
        connection.connection.close()
        connection._dbapi_connection = None
    connection.invalidate()


def set_savepoint_again(connection: Connection) -> None:
    """Let the RELEASE of the innermost savepoint succeed, even if that has ended."""
    innermost: Any = connection.get_nested_transaction()
    connection.dialect.do_savepoint(connection, innermost._savepoint)
