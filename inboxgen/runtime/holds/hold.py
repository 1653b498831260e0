"""Holds one transaction from its first claim until it commits or rolls back.

The invariant: a COMMIT that SQLAlchemy sends stores either no new marker, or the marker
with every statement of its work. A subclass keeps other commits from storing less.

All inboxes of a process share a connection's hold, whichever copy of this module they
have, so its public names must not depend on the spec.
"""

from collections.abc import Callable, Generator, Iterable, Mapping
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, Any, ClassVar
from weakref import WeakSet, ref

from sqlalchemy import (
    Connection,
    CursorResult,
    Executable,
    TwoPhaseTransaction,
    event,
    exc,
)

from ..classifier import Verdict
from ..errors import AtomicityError
from ..faults import package_of
from ..sqlalchemy_internals import intercept_pooled, stop_intercepting
from .watch import ENDED, OVERLAP, Watch

if TYPE_CHECKING:
    from ..inbox import Inbox

# The key in `Connection.info`, which sessions on one driver connection share. Its value
# is a weak reference, so that an abandoned session returns its connection to the pool.
HOLD = "inboxgen_hold"
# The packages that define the errors of databases that can refuse a commit.
_DRIVERS = ("asyncpg", "pg8000", "psycopg", "psycopg2", "sqlalchemy", "sqlite3")


def hold_of(connection: Connection) -> "Hold | None":
    """Return the hold on the connection's transaction, if it has one."""
    reference = connection.info.get(HOLD)
    hold: Hold | None = reference and reference()
    if hold is None or hold.is_over_for(connection):
        return None
    if hold.is_current():
        return hold
    hold.end()
    del connection.info[HOLD]
    return None


class Hold(Watch):
    """Also stands between SQLAlchemy and the driver's commit and rollback.

    The methods are in the order of a delivery.
    """

    # Whether it can send statements together, where the driver allows that.
    saves_round_trips: ClassVar[bool] = False

    def __init__(self, inbox: "Inbox", connection: Connection) -> None:
        super().__init__(inbox, connection)
        # While any of these is open, a commit is early.
        self.open_work = 0  # deliveries and blocks
        self.session_transactions: WeakSet[Any] = WeakSet()
        # Whether a delivery or a block, instead of the application, ends the work.
        self.knows_end_of_work = False
        self.is_taken = False  # Whether the database or a witness guards the work.
        self.is_committed = False
        self.new_id: int | None = None  # The newest claim's first id, if it is known.
        # Whether it ends before its transaction, with a block or a test's delivery.
        self.is_temporary = False
        self.transaction = connection.get_transaction() or connection.begin()

        self._pooled: list[object] = []
        self._taken_at = 0  # See `Savepoints.now`.

        self._info[HOLD] = ref(self)
        self.intercept(connection)
        if isinstance(self.transaction, TwoPhaseTransaction):
            event.listen(connection, "prepare_twophase", _before_prepare)
            event.listen(connection, "rollback_twophase", _before_twophase_rollback)

    def intercept(self, connection: Connection) -> None:
        """See the commits and rollbacks of a Connection that shares the driver's."""
        if (pooled := connection.connection) not in self._pooled:
            self._pooled.append(pooled)
            intercept_pooled(pooled, self)

    def is_current(self) -> bool:
        """Return whether the transaction, or the work that should have it, is open."""
        if not self._pooled or self.transaction.is_active:
            return bool(self._pooled)  # `end` empties it.
        return not self.connection.closed and self._has_open_work()

    def is_over_for(self, connection: Connection) -> bool:
        """Return whether another Connection may now have the driver's connection.

        A pool lends it again before the previous Connection reports that it is closed.
        """
        has_ended = self._is_finished and not self.transaction.is_active
        return has_ended and connection is not self.connection

    def claim(
        self, inbox: "Inbox", statement: Executable, row: Mapping[str, object]
    ) -> bool:
        """Execute the claim of one message, and return whether it wrote its row."""
        count = self.count_rows(statement, row, is_claim=True)
        if count > 1:
            self.discard("a hook turned the claim into a REPLACE or an upsert")
        if count:
            self.keep(inbox, statement, row)
        return count == 1

    def claim_many(
        self, statement: Executable, arrays: Mapping[str, object]
    ) -> CursorResult[Any] | None:
        """Execute a claim that returns its rows. Return None if that is unsupported."""
        return None

    def keep(
        self, inbox: "Inbox", statement: Executable, row: Mapping[str, object]
    ) -> None:
        """Guard the work of a claim that has just succeeded."""
        self.take()

    def add_companions(self, keys: Iterable[dict[str, object]]) -> None:
        """Note further markers that were inserted right after the newest claim."""

    def take(self) -> None:
        """Guard the work that follows, even if it has no marker."""
        if not self.is_taken:
            self._take()
            self._note_taken()

    def resume_after_rejection(self) -> bool:
        """Forget a claim's unique violation. Return False if it ended the work."""
        self.failure = ""
        return True

    def finds_marker_without_savepoints(self) -> bool:
        """Return True if the work is intact, but a commit may have ended savepoints."""
        return False

    def release(self) -> None:
        """Let the database accept a COMMIT, or raise if it would store only a part."""
        self._check_driver()
        if self.is_taken:
            self._confirming(self._release)
            self.is_taken = False

    def commit(self) -> None:
        """Replace the `commit` of SQLAlchemy's pooled connection."""
        if not self.is_current():
            self.end()
            self._dbapi.commit()
            return
        try:
            if self._has_open_work():
                self.reject(self.inbox.early_commit)
            if self._is_running:
                self.fail(OVERLAP)
            with self.database.confirming_commit(self._dialect.driver, self._driver):
                self._commit()
                self.is_committed = self._is_finished = True
                self.end()
        except Exception as error:
            if not self._is_finished:
                self._discard_if_interrupted(error)
            if not self._is_finished and not self.connection.invalidated:
                try:
                    self.rollback()  # SQLAlchemy would not send one.
                except self._dialect.loaded_dbapi.Error:
                    # SQLAlchemy must see a disconnect itself, to renew its pool.
                    if not self._is_disconnect(error):
                        self.connection.invalidate()
            raise

    def rollback(self) -> None:
        """Replace the `rollback` of SQLAlchemy's pooled connection."""
        self.mistake = self.mistake or ENDED
        self._is_finished = True
        if self._is_running and self._dialect.is_async and not self.database.is_local:
            # A ROLLBACK during another task's statement would break the connection.
            self.connection.invalidate()
            return
        try:
            self._rollback()
        except Exception as error:
            self._discard_if_interrupted(error)
            raise

    def explain(self, error: BaseException) -> AtomicityError | None:
        """Return what to raise instead of the work's error, after the rollback."""
        cause = (error.orig if isinstance(error, exc.DBAPIError) else None) or error
        # The application's own exceptions can raise even when they are only printed.
        if package_of(cause) not in _DRIVERS or not self._is_refused_commit(cause):
            return None
        # As a cause, SQLite's refusal would make the error TRANSIENT.
        explained = AtomicityError(self.inbox.early_commit)
        explained.__context__ = error
        return explained

    def end(self, *, keeps_transaction: bool = False) -> None:
        """Stop holding. Roll back a transaction that SQLAlchemy has left open."""
        if self._pooled and not (self._is_finished or keeps_transaction):
            with suppress(Exception):  # This follows the error of a `commit` listener.
                self.rollback()
        while self._pooled:
            stop_intercepting(self._pooled.pop())

    @contextmanager
    def suspended(self) -> Generator[Any, None, None]:
        """Yield the pooled connection, for a transaction that is not held."""
        pooled, reference = self._pooled[0], self._info.pop(HOLD)
        stop_intercepting(pooled)
        try:
            yield pooled
        finally:
            self._info[HOLD] = reference
            intercept_pooled(pooled, self)

    def before_invalidation(self) -> None:
        """Free what would outlast the driver's connection."""
        self._is_finished = True

    # What differs by database.

    def _take(self) -> None:
        """Create what shows later that this is still the same transaction."""
        raise NotImplementedError

    def _release(self) -> None:
        """Undo `_take`. This must fail if the transaction has failed or ended."""
        raise NotImplementedError

    def _commit(self) -> None:
        self.release()
        self._dbapi.commit()

    def _rollback(self) -> None:
        self._dbapi.rollback()

    def _undo(self, since: int) -> None:
        super()._undo(since)
        self.is_taken = self.is_taken and self._taken_at < since

    def _is_refused_commit(self, error: BaseException) -> bool:
        """Recognize the error with which the database has stopped a commit."""
        return False

    # What those methods share.

    def _note_taken(self) -> None:
        self.is_taken = True
        self._taken_at = self.savepoints.now

    def _is_disconnect(self, error: Any) -> bool:
        is_drivers = isinstance(error, self._dialect.loaded_dbapi.Error)
        return is_drivers and self._dialect.is_disconnect(error, self._dbapi, None)

    def _confirming(self, release: Callable[[], None]) -> None:
        """Call `release`, whose failure means that the transaction is not intact."""
        try:
            release()
        except (exc.DBAPIError, self._dialect.loaded_dbapi.Error) as error:
            if self.inbox.classifier.classify(error) is Verdict.TRANSIENT:
                raise  # A lost connection or a cluster's conflict is not a mistake.
            raise AtomicityError(ENDED) from error

    def _has_open_work(self) -> bool:
        # A session's transaction is inactive while it sends its own COMMIT.
        is_open = any(item.is_active for item in self.session_transactions)
        return is_open or self.open_work > 0


def _before_prepare(connection: Connection, _id: object) -> None:
    """Release the hold. A two-phase transaction ends with statements of its own."""
    if not connection.invalidated and (hold := hold_of(connection)):
        if hold.open_work:
            hold.reject(hold.inbox.early_commit)
        hold.release()
        hold.end(keeps_transaction=True)


def _before_twophase_rollback(connection: Connection, *_: object) -> None:
    if not connection.invalidated and (hold := hold_of(connection)):
        hold.end(keeps_transaction=True)
