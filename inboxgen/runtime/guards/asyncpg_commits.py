"""Lets asyncpg send the check of the transaction id together with COMMIT."""

from functools import cache
from importlib import import_module
from typing import Any

from . import AtomicityError

# With another id, this divides by zero, and the server skips the COMMIT.
_CHECKED_COMMIT = (
    "SELECT 1 / (txid_current_if_assigned() IS NOT DISTINCT FROM {:d})::int; COMMIT"
)
# division_by_zero and in_failed_sql_transaction
_REJECTIONS = ("22012", "25P02")
_ENDED = (
    "the transaction failed or ended before its commit, by a statement on the driver's "
    "connection. Use session.begin_nested() to undo part of a handler's work."
)


class CheckedCommits:
    """A mixin for asyncpg's Connection, whose transactions end through execute()."""

    # asyncpg does not document that, so it is relied on only once it has been seen.
    _has_seen_commit = False
    # The id that the next COMMIT requires, if any.
    expected_id: int | None = None

    def will_check(self, transaction_id: int | None) -> bool:
        """Return whether SQLAlchemy's commit will compare this id.

        SQLAlchemy can skip the COMMIT once asyncpg has ended the transaction or lost
        the connection. That would skip the check too.
        """
        driver: Any = self
        is_expected = self._has_seen_commit and self.expected_id == transaction_id
        return is_expected and not driver.is_closed()

    async def execute(self, query: str, *args: object, **options: object) -> object:
        """Execute a query as asyncpg does, but add the check to its COMMIT."""
        driver: Any = super()
        expected_id = self.expected_id
        if query in ("COMMIT;", "ROLLBACK;"):
            self.expected_id = None
        if query == "COMMIT;":
            self._has_seen_commit = True
            if expected_id is not None:
                return await _commit_if_intact(driver, expected_id)
        return await driver.execute(query, *args, **options)


@cache
def connection_class() -> type:
    """Return the value for asyncpg's argument of this name."""
    asyncpg = import_module("asyncpg")  # with another driver, it need not be installed
    return type("CheckedConnection", (CheckedCommits, asyncpg.Connection), {})


async def _commit_if_intact(driver: Any, transaction_id: int) -> object:
    """Commit the transaction with this id. Roll back any other, and raise."""
    if not driver.is_in_transaction():
        raise AtomicityError(_ENDED)
    try:
        return await driver.execute(_CHECKED_COMMIT.format(transaction_id))
    except Exception as error:
        sqlstate = getattr(error, "sqlstate", None)
        if sqlstate is None or driver.is_closed():
            raise  # the result is unknown
        if not driver.is_in_transaction():
            raise  # the check passed, and the COMMIT failed
        await driver.execute("ROLLBACK")  # SQLAlchemy sends none after a commit
        if sqlstate in _REJECTIONS:
            raise AtomicityError(_ENDED) from error
        raise
