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
from ..databases import Driver
from ..databases.savepoints import SavepointStatement, parse_savepoint
from ..errors import AtomicityError
from ..faults import package_of
from ..sqlalchemy_internals import intercept_pooled, stop_intercepting
from .savepoints import Savepoints

if TYPE_CHECKING:
    from ..inbox import Inbox

# The key in `Connection.info`, which sessions on one driver connection share. Its value
# is a weak reference, so that an abandoned session returns its connection to the pool.
HOLD = "inboxgen_hold"
ENDED = (
    "the transaction failed or ended before the message's work was complete, for "
    "example by rollback(). To fail, raise. To undo a part, use session.begin_nested()."
)
CAUGHT_ERROR = (
    "a database error was caught outside a savepoint. Roll back, and retry the "
    "transaction. Only if the message is complete without the failed work, catch the "
    "error around `with session.begin_nested():`."
)
_OVERLAP = (
    "two tasks or threads used the session at once, as with asyncio.gather. Run the "
    "statements of a message one after another."
)
COUNTED = "inboxgen_counted"  # An execution option. Its value is true for a claim.
# Drivers raise the first three for a parameter that they cannot convert, and so before
# they send it.
_EXPECTED_ERRORS = (
    ArithmeticError,
    TypeError,
    ValueError,
    AtomicityError,
    exc.SQLAlchemyError,
)
# The packages that define the errors of databases that can refuse a commit.
_DRIVERS = ("asyncpg", "pg8000", "psycopg", "psycopg2", "sqlalchemy", "sqlite3")

# Sends a statement, with the given SQL, on the cursor that SQLAlchemy has prepared.
Send = Callable[[str], None]


def hold_of(connection: Connection) -> "Hold | None":
    """Return the hold on the connection's transaction, if it has one."""
    reference = connection.info.get(HOLD)
    hold: Hold | None = reference and reference()
    if hold is None or hold.is_current():
        return hold
    hold.end()
    del connection.info[HOLD]
    return None


class Hold:
    """Stands between SQLAlchemy and the driver, and so follows every listener.

    The methods are in the order of a delivery.
    """

    # Whether it can send statements together, where the driver allows that.
    saves_round_trips: ClassVar[bool] = False

    def __init__(self, inbox: "Inbox", connection: Connection) -> None:
        self.inbox = inbox
        self.connection = connection
        self.database = inbox.backend(connection.dialect).database
        # While any of these is open, a commit is early.
        self.open_work = 0  # deliveries and blocks
        self.session_transactions: WeakSet[Any] = WeakSet()
        # Whether a delivery or a block, instead of the application, ends the work.
        self.knows_end_of_work = False
        # Errors are remembered, because the work can catch them.
        self.mistake = ""  # It is final.
        self.failure = ""  # A rollback to an earlier savepoint clears it.
        self.has_seen_error = False
        self.is_taken = False  # Whether the database or a witness guards the work.
        self.is_committed = False
        # Whether it ends before its transaction, with a block or a test's delivery.
        self.is_temporary = False
        self.savepoints = Savepoints()
        self.transaction = connection.get_transaction() or connection.begin()

        self._dialect = connection.dialect
        dbapi_connection: Any = connection.connection.dbapi_connection
        self._dbapi = dbapi_connection
        # With asyncio, `_dbapi` is SQLAlchemy's adapter around this.
        self._driver = self._dialect.get_driver_connection(self._dbapi)
        self._is_in_transaction = inbox.drivers.get(
            self._dialect.driver, Driver()
        ).is_in_transaction
        self._info = connection.info
        self._pooled: list[object] = []
        self._taken_at = self._failed_at = 0  # See `Savepoints.now`.
        self._row_count = -1
        self._refusals = 0
        self._is_running = self._has_begun = self._is_finished = False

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

    def count_rows(
        self,
        statement: Executable,
        parameters: Mapping[str, object] | None = None,
        *,
        is_claim: bool = False,
    ) -> int:
        """Execute a write, and read its count before a listener reuses the cursor."""
        options: dict[str, Any] = {COUNTED: is_claim}
        with self._failing_after_a_write():
            self.connection.execute(statement, parameters, execution_options=options)
        if self._row_count < 0:
            self.discard("the row count of the inbox's statement is unknown")
        return self._row_count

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

    def execute(self, send: Send, cursor: Any, sql: str, context: Any) -> None:
        """Send one of SQLAlchemy's statements, unless that could lose work."""
        savepoint = parse_savepoint(sql)
        is_undo = savepoint is not None and savepoint.action == "rollback"
        if context.root_connection is not self.connection:  # as with StaticPool
            self.intercept(context.root_connection)
        if command := self.database.ending_command(sql):
            self.reject(
                f"{command} would end the transaction before the message's work is "
                f"complete. {self.inbox.commit_advice}"
            )
        if self._is_running:
            self._refusals += 1
            self.fail(_OVERLAP)
            raise AtomicityError(_OVERLAP)
        # A rollback to a savepoint is how the work recovers. If it fails, `classify`
        # finds the earlier error in its context.
        if not is_undo or self.mistake == ENDED:
            self._check_driver()
        earlier_refusals, self._is_running = self._refusals, True
        try:
            is_claim = context.execution_options.get(COUNTED)
            if is_claim:
                self._row_count = self._send_claim(send, cursor, sql, context)
            else:
                row_count = self._send(send, cursor, sql, context)
                self._row_count = self._row_count if is_claim is None else row_count
        except BaseException as error:
            self._note_error(error, sql, context)
            raise
        finally:
            self._is_running = False
        if self._refusals != earlier_refusals:
            # Another statement was refused meanwhile. If this is a SAVEPOINT, it must
            # fail too, or a rollback to it would look like a recovery.
            raise AtomicityError(_OVERLAP)
        self._has_begun = self._has_begun or not self._is_idle()
        if savepoint and (since := self.savepoints.apply(savepoint)) is not None:
            self._undo(since)
        self._after_statement(savepoint)

    def fail(self, reason: str, since: int | None = None) -> None:
        """Allow only a rollback, of everything or to a savepoint that is set by now."""
        since = self.savepoints.now if since is None else since
        self._failed_at = min(self._failed_at, since) if self.failure else since
        self.failure = self.failure or reason

    def reject(self, mistake: str) -> None:
        """Raise AtomicityError now, and at the commit if the work catches it."""
        self.mistake = mistake
        raise AtomicityError(mistake)

    def discard(self, reason: str) -> None:
        """Close the connection, which may have a marker that must not commit."""
        self.connection.invalidate()
        raise AtomicityError(
            f"{reason}. Exempt the table {self.inbox.table.name} from the event "
            "listeners and triggers that change statements or rows.",
            misconfigured=True,
        )

    def check(self) -> None:
        """Raise AtomicityError unless the work so far is intact. This sends nothing."""
        if reason := self.mistake or self.failure or (self._is_finished and ENDED):
            if self.connection.invalidated and reason == self.failure:
                cause = exc.DisconnectionError()  # `classify` calls this TRANSIENT.
                raise AtomicityError("the connection was lost") from cause
            raise AtomicityError(reason)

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
                self.fail(_OVERLAP)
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

    def _send(self, send: Send, cursor: Any, sql: str, context: Any) -> int:
        """Send a statement, and return its row count."""
        send(sql)
        return int(cursor.rowcount)

    def _send_claim(self, send: Send, cursor: Any, sql: str, context: Any) -> int:
        """Send a claim, and return its row count."""
        return self._send(send, cursor, sql, context)

    def _after_statement(self, savepoint: SavepointStatement | None) -> None:
        """React to a statement that has succeeded."""

    def _after_leaving(self) -> None:
        """React to a driver that reports that it has left the transaction."""
        self.mistake = ENDED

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
        """Forget what a rollback to a savepoint has undone."""
        self.is_taken = self.is_taken and self._taken_at < since
        if self._failed_at >= since:
            self.failure = ""

    def _is_refused_commit(self, error: BaseException) -> bool:
        """Recognize the error with which the database has stopped a commit."""
        return False

    # What those methods share.

    def _check_driver(self) -> None:
        """Also notice a commit or rollback that has bypassed SQLAlchemy."""
        is_intact = not (self.mistake or self.failure or self._is_finished)
        if is_intact and self._has_begun and self._is_idle():
            self._has_begun = False
            self._after_leaving()
        self.check()

    @contextmanager
    def _failing_after_a_write(self) -> Generator[None, None, None]:
        """Keep a marker from committing if a listener raises after it was written."""
        self._row_count = -1
        try:
            yield
        except BaseException:
            if self._row_count > 0:
                self.fail(CAUGHT_ERROR)
            raise

    def _note_taken(self) -> None:
        self.is_taken = True
        self._taken_at = self.savepoints.now

    def _note_error(self, error: BaseException, sql: str, context: Any) -> None:
        self.has_seen_error = True
        # On MySQL, SQLAlchemy's test for a table expects an error.
        expects_error = context.execution_options.get("skip_user_error_events")
        if not (expects_error and sql.startswith(("DESCRIBE ", "SHOW "))):
            self.fail(CAUGHT_ERROR)
        self._discard_if_interrupted(error)

    def _discard_if_interrupted(self, error: BaseException) -> None:
        known = (self._dialect.loaded_dbapi.Error, *_EXPECTED_ERRORS)
        if isinstance(error, Exception) and not isinstance(error, known):
            # A signal handler has interrupted the driver, whose state is now unknown.
            # SQLAlchemy closes the connection only for an exit or a cancellation.
            self.connection.invalidate()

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

    def _is_idle(self) -> bool:
        """Return whether the driver reports no transaction. Not every driver knows."""
        if self._is_in_transaction is None or self.connection.invalidated:
            return False
        return not self._is_in_transaction(self._driver)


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
