"""Guards a block on SQL Server, which nests transactions and has no RELEASE."""

from ..core.mssql import TRANCOUNT
from .guard import Guard


class SQLServerGuard(Guard):
    """Asks the server for the state of the transaction."""

    def may_be_aborted(self) -> bool:
        """Return whether any statement has failed."""
        return bool(self.errors)

    def can_recover(self) -> bool:
        """Return False if the guard stopped the block after a swallowed error."""
        return not (self.errors and self.violation)

    def confirm_rollback(self) -> bool:
        """Look for a nested BEGIN TRANSACTION, which a savepoint does not undo."""
        return bool(self.connection.scalar(TRANCOUNT) == 1)
