"""Guards a transaction on PostgreSQL."""

import re
from contextlib import AbstractContextManager, suppress
from functools import partial
from typing import Any

from sqlalchemy import Connection, Insert, Update
from sqlalchemy.orm import Session

from ..databases.postgresql import PostgreSQL
from . import AtomicityError, psycopg_shortcuts
from .asyncpg_recovery import watch_for_lost_statements
from .guard import TRANSACTION_ENDED, Guard, GuardedDatabase, active_guard
from .psycopg_shortcuts import PQTRANS_INTRANS
from .replication import ConfirmingCommit
from .transaction_ids import can_return_id, check_id, claim_returning_id

# set_config() of the search path or the role, unless its is_local argument is true.
_SESSION_SET_CONFIG = r"(?is)set_config(?=.*(search_path|\brole\b))(?!.*\btrue\b)"


class GuardedPostgreSQL(PostgreSQL, GuardedDatabase):
    """PostgreSQL, with the checks of a managed transaction."""

    def needs_savepoint(self, guard: Guard) -> bool:
        """Plan one except on psycopg2. A setting or transaction id can replace it."""
        return guard.connection.dialect.driver != "psycopg2"

    def describe_claim(self, connection: Connection) -> str:
        """Say whether the claim has a round trip of its own, and why."""
        driver = connection.connection.driver_connection
        reason = psycopg_shortcuts.why_unavailable(connection, driver)
        reason = reason or psycopg_shortcuts.why_no_pipeline(driver)
        if reason:
            return f"sent after BEGIN, because {reason}"
        return "sent together with BEGIN"

    def before_statement(
        self, guard: Guard, sql: str, parameters: object, context: Any
    ) -> str:
        """Reject a lasting set_config(), whose arguments can be bound parameters."""
        if "set_config" in sql.lower() and re.search(
            _SESSION_SET_CONFIG, f"{sql} {parameters}"
        ):
            guard.reject(
                "the handler called set_config() with is_local = false, which outlasts "
                "the transaction. Pass true instead."
            )
        return sql

    def after_begin(self, guard: Guard, cursor: Any) -> None:
        """Watch for what the driver misses: a new transaction, or lost statements."""
        dialect: Any = guard.connection.dialect
        if dialect.driver == "psycopg2":
            named_cursor = dialect.dbapi.extensions.cursor(cursor.connection, "inbox")
            guard.has_restarted = partial(_has_expired, named_cursor, dialect.dbapi)
        elif dialect.driver == "asyncpg":
            watch_for_lost_statements(dialect, guard.inbox.log)

    def claim(
        self, connection: Connection, guard: Guard, statement: Insert | Update
    ) -> bool:
        """Save a round trip, in the way that the driver allows."""
        if psycopg_shortcuts.are_available(guard):
            return psycopg_shortcuts.claim(guard, statement)
        if can_return_id(connection, guard, statement):
            return claim_returning_id(connection, guard)
        return super().claim(connection, guard, statement)

    def set_savepoint(self, connection: Connection) -> None:
        """On psycopg, prefer the flag, and then its witness alone."""
        guard = active_guard(connection)
        if guard is None or not psycopg_shortcuts.may_use_settings(guard):
            super().set_savepoint(connection)
            return
        # A claim would already have tried to set the flag.
        if not guard.marker and psycopg_shortcuts.are_available(guard):
            psycopg_shortcuts.set_flag(guard)
        if guard.uses_savepoint:
            psycopg_shortcuts.set_witness(connection)

    def check_server(self, guard: Guard) -> None:
        """Read libpq's status, or else ask the server.

        asyncpg reports a failed transaction as open, and pg8000's status is private.
        """
        if guard.uses_savepoint or guard.transaction_id is not None:
            super().check_server(guard)
            return
        is_unused = not (guard.marker or guard.has_begun)
        if is_unused and guard.driver.has_left_transaction(guard.connection):
            return  # there was no claim, and the handler executed nothing
        driver = guard.driver_connection
        # psycopg's `info` has the same status, but creates two objects to return it.
        libpq = driver.pgconn if hasattr(driver, "pgconn") else driver.info
        if libpq.transaction_status != PQTRANS_INTRANS or guard.has_restarted():
            raise AtomicityError(TRANSACTION_ENDED)

    def ask_server(self, guard: Guard) -> None:
        """Compare the transaction's id, read the witness, or release the savepoint."""
        if guard.transaction_id is not None:
            check_id(guard)
        elif psycopg_shortcuts.may_use_settings(guard):
            psycopg_shortcuts.check_witness(guard.connection)
        else:
            super().ask_server(guard)

    def confirming_commit(
        self, session: Session, connection: Connection
    ) -> AbstractContextManager[None]:
        """Raise a transient error if the wait for the standby was canceled."""
        return ConfirmingCommit(session, connection)


def _has_expired(named_cursor: Any, psycopg2: Any) -> bool:
    """Return whether commit() or rollback() has invalidated psycopg2's named cursor."""
    try:
        # psycopg2 checks the cursor, then rejects the argument. Nothing is sent.
        with suppress(TypeError, psycopg2.InterfaceError):
            named_cursor.execute(object())
    except psycopg2.ProgrammingError:
        return True
    return False
