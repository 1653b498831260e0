"""PostgreSQL's hold: a cursor whose query always fails.

PostgreSQL runs the query of a cursor WITH HOLD at COMMIT, so every COMMIT fails until
the cursor is closed. A rollback removes the cursor, so a failing CLOSE reveals the
rollback. On psycopg2, DECLARE shares the claim's round trip. psycopg has a subclass
that saves more round trips.

BEGIN and COMMIT never share a string with another statement. Pgpool-II sends such a
string only to the primary, so the standby would keep the transaction's settings.
"""

import re
from collections.abc import Mapping
from contextlib import closing
from typing import Any

from sqlalchemy import CursorResult, Executable

from .errors import AtomicityError
from .hold import Hold
from .hold_statements import COUNTED, ENDED, UNSTREAMED, Send
from .postgresql import error_fields, require_reply_in_step
from .shared_state import HOLD

# No setting has this name, so current_setting() fails with an error that quotes it.
_REFUSAL = "inbox: the work of a message must not commit"
DECLARE = f"DECLARE {HOLD} CURSOR WITH HOLD FOR SELECT current_setting('{_REFUSAL}')"
CLOSE = f"CLOSE {HOLD}"
_CONNECTION_IS_SHARED = (
    "another delivery's transaction is open on this connection. If workers are forked "
    "after a query, import the inbox's package before the fork."
)
_HAS_ENDED = ("25P02", "34000")  # in_failed_sql_transaction, invalid_cursor_name
_UNDEFINED_OBJECT = "42704"


class CursorHold(Hold):
    """Makes the server reject every commit, also the driver's and a procedure's."""

    saves_round_trips = True
    _returns_rows = False  # Whether the claim that is being sent returns rows.
    _only_declares = False

    def claim_many(
        self, statement: Executable, arrays: Mapping[str, object]
    ) -> CursorResult[Any]:
        """Execute a claim that returns its rows."""
        options = {COUNTED: True, **UNSTREAMED}
        self._returns_rows = True
        try:
            with self._failing_after_a_write():
                return self.connection.execute(
                    statement, arrays, execution_options=options
                )
        finally:
            self._returns_rows = False

    def resume_after_rejection(self) -> bool:
        """Return False, because every error aborts the transaction."""
        return False

    def _send_claim(self, send: Send, cursor: Any, sql: str, context: Any) -> int:
        if self.is_taken:
            return self._send(send, cursor, sql, context)
        # The cursor is declared for a duplicate too. It is closed with the COMMIT.
        try:
            if self._only_declares:
                self._declare()
            else:
                self._declare_and_send(send, sql)
        except self._dialect.loaded_dbapi.Error as error:
            self._after_failed_claim(error)
            _explain_rejected_cursor(error)
            raise
        self._note_taken()
        return int(cursor.rowcount)

    def _declare_and_send(self, send: Send, sql: str) -> None:
        if self._dialect.driver == "psycopg2":  # It reports the last result.
            send(f"{DECLARE}; {sql}")
        else:
            self._declare()
            send(sql)

    def _after_failed_claim(self, error: BaseException) -> None:
        """Discard a connection that the error has left unusable."""

    def _take(self) -> None:
        """Declare the cursor without a claim.

        This goes through SQLAlchemy, which wraps errors and handles a lost connection.
        """
        options = {COUNTED: True, **UNSTREAMED}
        self._only_declares = True
        try:
            self.connection.exec_driver_sql(DECLARE, execution_options=options)
        finally:
            self._only_declares = False

    def _declare(self) -> None:
        self._run(DECLARE)

    def _release(self) -> None:
        if self._dialect.driver == "pg8000":
            require_reply_in_step(self.connection, self._dbapi, after=f"{CLOSE}; ")
        else:
            self._run(CLOSE)

    def _commit(self) -> None:
        self._check_driver()
        try:
            if self.is_taken:
                self._close_and_commit()
            else:
                self._dbapi.commit()
        except self._dialect.loaded_dbapi.Error as error:
            if _sqlstate(error) in _HAS_ENDED:
                raise AtomicityError(ENDED) from error
            raise

    def _close_and_commit(self) -> None:
        self._release()
        self._dbapi.commit()

    def _run(self, sql: str) -> None:
        """Execute a statement beneath SQLAlchemy."""
        with closing(self._dbapi.cursor()) as cursor:
            cursor.execute(sql)

    def _is_refused_commit(self, error: BaseException) -> bool:
        return _sqlstate(error) == _UNDEFINED_OBJECT and _REFUSAL in str(error)


def _sqlstate(error: BaseException) -> str | None:
    # SQLAlchemy adapts the errors of asyncpg, and copies their code.
    return getattr(error, "sqlstate", None) or error_fields(error).sqlstate


def _explain_rejected_cursor(error: BaseException) -> None:
    """Raise AtomicityError with the fix, if the server or a proxy rejected DECLARE."""
    if _sqlstate(error) == "42P03":  # duplicate_cursor
        raise AtomicityError(_CONNECTION_IS_SHARED, misconfigured=True) from error
    first_line = str(error).partition("\n")[0]  # Later lines can quote the statement.
    if _sqlstate(error) != "25P02" and re.search(
        r"(?i)\b(cursors?|declare)\b", first_line
    ):
        explained = AtomicityError(
            f"the server rejected the cursor that holds the transaction: {first_line}. "
            "Write `hold_cursor: false` in the spec, and regenerate.",
            misconfigured=True,
        )
        raise explained from error
