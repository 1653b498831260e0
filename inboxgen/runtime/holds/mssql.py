"""The hold on SQL Server, which nests transactions, and whose drivers hide errors."""

from typing import Any

from ..databases.mssql import TRANCOUNT, XACT_ABORT
from ..databases.mssql_internals import skip_row_counts
from ..errors import AtomicityError
from .checked import CheckedHold
from .hold import ENDED, Send


class SQLServerHold(CheckedHold):
    """Asks the server for the state of the transaction."""

    def resume_after_rejection(self) -> bool:
        """Raise if the rejected INSERT has ended the transaction."""
        super().resume_after_rejection()
        if self.connection.exec_driver_sql(XACT_ABORT).scalar():
            self.connection.invalidate()  # Later statements could commit by themselves.
            raise AtomicityError("XACT_ABORT ended the transaction. Retry.") from None
        return True

    def _send(self, send: Send, cursor: Any, sql: str, context: Any) -> int:
        """Raise any error that the driver has held back."""
        row_count = super()._send(send, cursor, sql, context)
        skip_row_counts(cursor, context)
        return row_count

    def _send_claim(self, send: Send, cursor: Any, sql: str, context: Any) -> int:
        """Look for the id, because SET NOCOUNT hides the row count."""
        self._send(send, cursor, sql, context)
        row = cursor.fetchone()
        self._new_id = None if row is None else int(row[0])
        return 0 if row is None else 1

    def _take(self) -> None:
        """Set no savepoint, because SQL Server cannot release one."""

    def _release(self) -> None:
        """Require that one COMMIT makes the work durable."""
        if self._markers:
            inbox, values, *_ = self._markers[0]
            query = inbox.backend(self._dialect).confirm_claim
            assert query is not None  # SQLServer provides it.
            depth = self.connection.scalar(query, values)
        elif self._has_begun:
            depth = self.connection.scalar(TRANCOUNT)
        else:
            return
        if not depth:
            raise AtomicityError(ENDED)
        if depth != 1:
            self.connection.invalidate()  # The cause can outlast a rollback.
            raise AtomicityError(
                f"@@TRANCOUNT must be 1 at commit, got {depth}. Look for an unmatched "
                "BEGIN TRANSACTION or for SET IMPLICIT_TRANSACTIONS ON."
            )
        self._markers.clear()

    def release(self) -> None:
        """Check even a transaction without a new marker, whose work can be lost too."""
        self.take()
        super().release()
