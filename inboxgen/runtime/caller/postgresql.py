"""Guards a block on PostgreSQL, where every error aborts the transaction."""

from .guard import Guard


class PostgreSQLGuard(Guard):
    """Trusts the savepoint only if the block stopped at its first error."""

    def may_be_aborted(self) -> bool:
        """Return whether any statement has failed."""
        return bool(self.errors)

    def can_recover(self) -> bool:
        """Return False if the block swallowed the first error and continued."""
        return len(self.errors) <= 1
