"""Guards a transaction on SQL Server."""

from typing import Any

from sqlalchemy import Connection, Insert, Update, exc

from ..databases.mssql import TRANCOUNT, SQLServer
from ..databases.mssql_internals import skip_row_counts
from . import AtomicityError
from .guard import TRANSACTION_ENDED, Guard, GuardedDatabase


class GuardedSQLServer(SQLServer, GuardedDatabase):
    """SQL Server, with the checks of a managed transaction."""

    # The connection's @@TRANCOUNT or its SET options may be wrong after these.
    invalidating_errors = (AtomicityError, exc.DBAPIError)

    def needs_savepoint(self, guard: Guard) -> bool:
        """Use none, because SQL Server cannot release one."""
        return False

    def after_statement(self, guard: Guard, cursor: Any, context: Any) -> None:
        """Raise any error that the driver has held back, and read a claim's id."""
        skip_row_counts(cursor, context)
        # The results of all other statements belong to the handler.
        if context.execution_options.get("selects_marker_id"):
            row = cursor.fetchone()
            if row is not None:
                guard.marker[guard.inbox.id] = int(row[0])

    def claim(
        self, connection: Connection, guard: Guard, statement: Insert | Update
    ) -> bool:
        """Look for the id, because SET NOCOUNT hides the row count."""
        connection.execute(statement, guard.marker)
        return guard.inbox.id in guard.marker

    def check_server(self, guard: Guard) -> None:
        """Raise AtomicityError unless one COMMIT makes the work durable."""
        if not guard.has_begun:
            return  # there was no claim, and the handler executed nothing
        query = guard.backend.confirm_claim if guard.marker else TRANCOUNT
        assert query is not None  # SQLServer provides it
        depth = guard.connection.scalar(query, guard.marker)
        if not depth:
            raise AtomicityError(TRANSACTION_ENDED)
        if depth != 1:
            raise AtomicityError(
                f"@@TRANCOUNT must be 1 at commit, got {depth}. Look for an unmatched "
                "BEGIN TRANSACTION or for SET IMPLICIT_TRANSACTIONS ON."
            )
