"""PostgreSQL's hold on asyncpg."""

from .asyncpg_internals import has_stray_transaction, is_in_raw_transaction
from .errors import AtomicityError
from .hold_statements import ENDED
from .postgresql_hold import CursorHold
from .sqlalchemy_internals import wait_for


class AsyncpgHold(CursorHold):
    """Also ends the transactions that asyncpg has lost track of."""

    def _after_failed_claim(self, error: BaseException) -> None:
        # After a disconnect, SQLAlchemy renews its pool.
        may_be_stray = not self._is_disconnect(error)
        if may_be_stray and has_stray_transaction(self.connection.connection):
            self.connection.invalidate()  # It would never commit again.

    def _close_and_commit(self) -> None:
        if is_in_raw_transaction(self._driver):
            raise AtomicityError(ENDED)
        super()._close_and_commit()

    def _rollback(self) -> None:
        super()._rollback()
        if is_in_raw_transaction(self._driver):
            wait_for(self._driver.execute("ROLLBACK"))
