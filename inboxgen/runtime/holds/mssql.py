"""The hold on SQL Server, which nests transactions, and whose drivers hide errors."""

from contextlib import suppress
from typing import Any

from sqlalchemy import Connection, Select

from ..databases.mssql import TRANCOUNT, XACT_ABORT
from ..databases.mssql_row_counts import skip_row_counts
from ..errors import AtomicityError
from .checked import CheckedHold
from .watch import ENDED, Send

_BEGIN_IF_ENDED = "IF @@TRANCOUNT = 0 BEGIN TRANSACTION"
_LEAVE_NESTED = "IF @@TRANCOUNT > 1 COMMIT TRANSACTION"


class SQLServerHold(CheckedHold):
    """Asks the server for the state of the transaction."""

    _may_have_written = False

    def release(self) -> None:
        """Check even a transaction without a new marker, if it has writes to lose."""
        if self._may_have_written:
            self.take()
        super().release()

    def resume_after_rejection(self) -> bool:
        """Raise if the rejected INSERT has ended the transaction."""
        super().resume_after_rejection()
        if self.connection.exec_driver_sql(XACT_ABORT).scalar():
            self._close()  # Later statements could commit by themselves.
            raise AtomicityError("XACT_ABORT ended the transaction. Retry.") from None
        return True

    def _send(self, send: Send, cursor: Any, sql: str, context: Any) -> int:
        """Raise any error that the driver has held back."""
        self._may_have_written |= not isinstance(context.invoked_statement, Select)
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
            inbox, values, *_, options = self._markers[0]
            query = inbox.backend(self._dialect).confirm_claim
            assert query is not None  # SQLServer provides it.
            depth = self.connection.scalar(query, values, execution_options=options)
            if depth == 0:
                # Another commit has stored the marker, and each later statement has
                # committed by itself. The driver's COMMIT needs a transaction.
                self.connection.exec_driver_sql(_BEGIN_IF_ENDED)
                return
        elif self._has_begun:
            depth = self.connection.scalar(TRANCOUNT)
        else:
            return
        if not depth:
            raise AtomicityError(ENDED)
        if depth != 1:
            self._close()  # The cause can outlast a rollback.
            raise AtomicityError(
                f"@@TRANCOUNT must be 1 at commit, got {depth}. Look for an unmatched "
                "BEGIN TRANSACTION or for SET IMPLICIT_TRANSACTIONS ON."
            )

    def _commit_deletion(self, connection: Connection) -> None:
        """With IMPLICIT_TRANSACTIONS, the driver's BEGIN has opened two levels."""
        connection.exec_driver_sql(_LEAVE_NESTED)
        connection.commit()

    def _close(self) -> None:
        """Close the connection, after a rollback that deletes any escaped marker."""
        with suppress(Exception):  # It must not hide the reason for closing.
            self.rollback()
        self.connection.invalidate()
