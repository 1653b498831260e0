"""Watches the statements of a transaction that has a hold. See hold.py.

A statement must not end the transaction, or start while another one runs. After a
statement has failed, only a rollback is allowed, and cleanup such as a `finally` clause
sends to restore a setting or free a lock.
"""

from collections.abc import Callable, Generator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from enum import Enum, auto
from typing import Any, Final, NoReturn, Protocol

from sqlalchemy import Connection, Executable, Pool, StaticPool, exc
from sqlalchemy.sql.expression import RollbackToSavepointClause

from .classifier import Fault
from .database import PARAMETER_ERRORS, Driver, cached_by_sql
from .errors import AtomicityError
from .inbox import Inbox
from .sql_text import SavepointStatement, last_id_call, may_generate_id, parse_savepoint
from .sqlalchemy_internals import listen_at_any_time

ENDED = (
    "the transaction failed or ended before the message's work was complete, for "
    "example by rollback(). To fail, raise. To undo a part, use session.begin_nested()."
)
CAUGHT_ERROR = (
    "a database error was caught outside a savepoint. Roll back, and retry the "
    "transaction. Only if the message is complete without the failed work, catch the "
    "error around `with session.begin_nested():`."
)
OVERLAP = (
    "two tasks or threads used the session at once, as with asyncio.gather. Run the "
    "statements of a message one after another."
)
_MARKERS_ID = (
    "{} would return the marker's id, because the claim has inserted that row. Read "
    "your id before the claim, or with RETURNING."
)
_SETTING_TOO_LATE = (
    "{} cannot change in the transaction that the claim has begun. Set it in a "
    "listener for the `connect` event of the engine whose sessions the inbox gets."
)
# An execution option that makes the hold record a statement's row count. It is True for
# a claim, False for the inbox's other counted writes, and otherwise absent.
COUNTED = "inboxgen_counted"
# Execution options that turn off streaming for the inbox's statements. The connection's
# options could ask for a server-side cursor, which on PostgreSQL accepts only a query.
UNSTREAMED: dict[str, Any] = {"stream_results": False, "yield_per": None}
_EXPECTED_ERRORS = (*PARAMETER_ERRORS, AtomicityError, exc.SQLAlchemyError)
_LOCK_FAULTS = (Fault.RETRY, Fault.LOCK_WAIT)

# Sends a statement, with the given SQL, on the cursor that SQLAlchemy has prepared.
Send = Callable[[str], None]


class State(Enum):
    """The stages of a held transaction. Only the first two can alternate."""

    OPEN = auto()  # Nothing in the database guards the transaction at present.
    TAKEN = auto()  # The database or a witness guards the transaction.
    COMMITTED = auto()
    ROLLED_BACK = auto()  # That includes a lost connection.


FINISHED = (State.COMMITTED, State.ROLLED_BACK)


@dataclass(eq=False)
class _Redirection:
    """Tracks the handler's changes of the connection's schema or role."""

    # The table to which the inbox table's name resolved before the first change.
    claimed_in: object
    changed_at: int = 0  # The time of the last change. See `Savepoints.now`.


class RuntimeDelivery(Protocol):
    """A delivery of the runtime, which adds its own rules to those of the hold."""

    @property
    def inbox(self) -> Inbox:
        """The inbox whose message is delivered."""
        ...

    @property
    def session(self) -> object:
        """The session that the handler gets."""
        ...

    def check_statement(self, sql: str, parameters: object) -> None:
        """Raise AtomicityError if a statement must not be sent."""

    def note_savepoint(self, statement: SavepointStatement) -> None:
        """React to a savepoint statement that has succeeded."""


class StatementGuard:
    """Sends each statement to the driver, after all of SQLAlchemy's listeners."""

    def __init__(self, inbox: Inbox, connection: Connection) -> None:
        self.inbox: Final = inbox
        self.connection: Final = connection
        self.database: Final = inbox.backend(connection.dialect).database
        self.savepoints: Final = Savepoints()
        # Each delivery adds and removes itself. Under a test's rollback fixture,
        # deliveries can nest, and the innermost one is the last.
        self.deliveries: Final[list[RuntimeDelivery]] = []

        self._state = State.OPEN
        # Errors are remembered, because the handler can catch them. A mistake is final.
        # A failure is cleared by a rollback to an earlier savepoint.
        self._mistake = self._failure = ""
        self._has_seen_error = False
        # The deadlock or lock timeout that has caused `_failure`, if one has.
        self._lock_error: BaseException | None = None

        self._info = connection.info
        self._dialect = connection.dialect
        dbapi_connection: Any = connection.connection.dbapi_connection
        self._dbapi = dbapi_connection
        # With asyncio, `_dbapi` is SQLAlchemy's adapter around this.
        self._driver = self._dialect.get_driver_connection(self._dbapi)
        driver = inbox.drivers.get(self._dialect.driver) or Driver()
        self._is_in_transaction = driver.is_in_transaction
        self._failed_at = 0  # See `Savepoints.now`.
        self._redirection: _Redirection | None = None
        self._row_count = -1
        self._refusals = 0
        self._is_running = self._has_begun = False
        self._last_id_is_from_claim = False

    @property
    def mistake(self) -> str:
        """Why the transaction can never commit, or an empty string."""
        return self._mistake

    @property
    def failure(self) -> str:
        """Why no commit is allowed until a rollback to a savepoint, or else ""."""
        return self._failure

    @property
    def has_seen_error(self) -> bool:
        """Whether any of its statements has failed."""
        return self._has_seen_error

    @property
    def has_lost_savepoints(self) -> bool:
        """Whether a rollback to a savepoint is known to undo nothing."""
        return self._state is State.ROLLED_BACK or self._failure == ENDED

    def execute(self, send: Send, cursor: Any, sql: str, context: Any) -> None:
        """Send one of SQLAlchemy's statements, unless that could break atomicity."""
        savepoint = parse_savepoint(sql)
        if savepoint and self.has_lost_savepoints and _is_nested_rollback(context):
            # Skip this ROLLBACK TO SAVEPOINT. It would fail, and hide the error that
            # has ended the transaction.
            return
        try:
            for delivery in self.deliveries:
                delivery.check_statement(sql, _parameters_of(context))
            self._admit(sql, savepoint)
        except AtomicityError:
            self._retire_after_refusal()
            raise
        earlier_refusals, self._is_running = self._refusals, True
        try:
            is_claim = context.execution_options.get(COUNTED)
            if is_claim:
                self._row_count = self._send_claim(send, cursor, sql, context)
            elif self._may_redirect(sql, context):
                self._send_redirecting(send, cursor, sql, context)
            else:
                row_count = self._send(send, cursor, sql, context)
                self._row_count = self._row_count if is_claim is None else row_count
        except BaseException as error:
            if self._finds_savepoint_lost(error, context):
                self._failure = ENDED
                return  # The earlier error is the one that the application needs.
            self._note_error(error, sql, context)
            raise
        finally:
            self._is_running = False
        if self._refusals != earlier_refusals:
            # Another statement was refused meanwhile. If this is a SAVEPOINT, it must
            # fail too, or a rollback to it would look like a recovery.
            raise AtomicityError(OVERLAP)
        self._has_begun = self._has_begun or not self._is_idle()
        if savepoint:
            self._note_savepoint(savepoint)
        self._after_statement(savepoint)

    def count_rows(
        self,
        statement: Executable,
        parameters: Mapping[str, object] | None = None,
        *,
        is_claim: bool = False,
    ) -> int:
        """Execute a write, and read its count before a listener reuses the cursor."""
        options = {COUNTED: is_claim, **UNSTREAMED}
        with self._failing_after_a_write():
            self.connection.execute(statement, parameters, execution_options=options)
        if self._row_count < 0:
            self.discard("the row count of the inbox's statement is unknown")
        return self._row_count

    def note_new_markers(self) -> None:
        """Record that the connection's last inserted id is now a marker's.

        The application's code must not mistake it for the id of its own earlier INSERT.
        """
        self._last_id_is_from_claim = True

    def fail(self, reason: str, since: int | None = None) -> None:
        """Allow only a rollback: a full one, or to a savepoint from before the failure.

        `since` is the time of the failure (see `Savepoints.now`), by default now.
        """
        since = self.savepoints.now if since is None else since
        self._failed_at = min(self._failed_at, since) if self._failure else since
        self._failure = self._failure or reason

    def set_mistake(self, mistake: str) -> None:
        """Make the next statement and the commit raise AtomicityError."""
        self._mistake = mistake

    def reject(self, mistake: str) -> None:
        """Raise AtomicityError now, and at the commit if the handler catches it."""
        self._mistake = mistake
        self._retire_after_refusal()
        raise AtomicityError(mistake)

    def discard(self, reason: str) -> NoReturn:
        """Close the connection, which may have a marker that must not commit."""
        self.connection.invalidate()
        raise AtomicityError(
            f"{reason}. Exempt the table {self.inbox.table.name} from the event "
            "listeners and triggers that change statements or rows.",
            misconfigured=True,
        )

    def check(self) -> None:
        """Raise AtomicityError unless the transaction is intact. This sends no SQL."""
        is_finished = self._state in FINISHED
        if reason := self._mistake or self._failure or (is_finished and ENDED):
            if self.connection.invalidated and reason == self._failure:
                cause = exc.DisconnectionError()  # `classify` calls this TRANSIENT.
                raise AtomicityError("the connection was lost") from cause
            raise self.error(reason)

    def error(self, reason: str) -> AtomicityError:
        """Return an AtomicityError whose cause is any caught deadlock or lock timeout.

        With such a cause, `classify` returns TRANSIENT.
        """
        error = AtomicityError(reason)
        if self._lock_error:
            error.__cause__ = self._lock_error
        return error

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
        self._mistake = ENDED

    def _undo(self, since: int) -> None:
        """Forget what a rollback to a savepoint has undone."""
        if self._failed_at >= since:
            self._failure, self._lock_error = "", None
        if self._redirection and self._redirection.changed_at >= since:
            # The rollback may have undone the statement that restored the schema or
            # role, so the connection must not be reused.
            self._retire(self._redirection)

    # What those methods share.

    def _admit(self, sql: str, savepoint: SavepointStatement | None) -> None:
        """Raise AtomicityError unless the statement may be sent."""
        if command := self.database.ending_command(sql):
            self.reject(self.database.explain_ending(command, self.inbox.commit_advice))
        if self._is_running:
            self._refusals += 1
            self.fail(OVERLAP)
            raise AtomicityError(OVERLAP)
        # Allow a rollback to a savepoint, which is how a handler recovers from errors.
        if savepoint and savepoint.action == "rollback" and self._mistake != ENDED:
            return
        has_failed = (self._failure or self._mistake) and self._state not in FINISHED
        if not (has_failed and self.database.syntax.is_cleanup(sql)):
            self._check_driver()
            self._reject_if_too_late(sql)

    def _note_savepoint(self, statement: SavepointStatement) -> None:
        if (since := self.savepoints.apply(statement)) is not None:
            self._undo(since)
        for delivery in self.deliveries:
            delivery.note_savepoint(statement)

    def _reject_if_too_late(self, sql: str) -> None:
        """Raise if a statement would silently mean something else after the claim."""
        if self._last_id_is_from_claim:
            call, keeps_last_id = _use_of_last_id(sql)
            if call:
                self.reject(_MARKERS_ID.format(call))
            self._last_id_is_from_claim = keeps_last_id
        setting = self.database.ignored_setting(self.connection, sql)
        if setting and not self._is_idle():
            self.reject(_SETTING_TOO_LATE.format(setting))

    def _retire_after_refusal(self) -> None:
        """Have the pool close the connection, because a statement was rejected.

        The handler may have been unable to restore a setting or to free a lock.
        """
        if not self.database.is_local:  # Closing would delete a database in memory.
            self._retire("refusal")

    def _retire(self, reason: object) -> None:
        retire(self.connection.engine.pool, self._info, reason)

    def _may_redirect(self, sql: str, context: Any) -> bool:
        """Return whether a statement selects a schema or role for the connection."""
        is_lasting = self.database.lasting_command(sql) is not None
        return is_lasting or self.database.is_lasting_call(sql, _parameters_of(context))

    def _send_redirecting(
        self, send: Send, cursor: Any, sql: str, context: Any
    ) -> None:
        """Send a statement that changes the connection's schema or role.

        A later claim on this connection could use another schema's inbox table, so the
        pool closes it unless the name resolves to the original table again. Raising
        instead would break a caller that selects its tenant in each transaction.
        """
        connection, table = self.connection, self.inbox.table
        if self._redirection is None:
            self._redirection = _Redirection(self.database.locate(connection, table))
        self._redirection.changed_at = self.savepoints.now
        # Retire the connection first, because a statement can fail after its change.
        self._retire(self._redirection)
        self._send(send, cursor, sql, context)
        if self.database.locate(connection, table) == self._redirection.claimed_in:
            reinstate(self._info, self._redirection)

    def _check_driver(self) -> None:
        """Also notice a commit or rollback that has bypassed SQLAlchemy."""
        is_intact = not (self._mistake or self._failure or self._state in FINISHED)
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

    def _finds_savepoint_lost(self, error: BaseException, context: Any) -> bool:
        """Detect that an earlier error, such as a deadlock, has ended the savepoint."""
        is_drivers = isinstance(error, self._dialect.loaded_dbapi.Error)
        is_refusal = is_drivers and not self._is_disconnect(error)
        return is_refusal and bool(self._failure) and _is_nested_rollback(context)

    def _note_error(self, error: BaseException, sql: str, context: Any) -> None:
        self._has_seen_error = True
        if not self._failure and self.inbox.classifier.diagnose(error) in _LOCK_FAULTS:
            self._lock_error = error
        if not _is_reflection_attempt(sql, context):
            self.fail(CAUGHT_ERROR)
        self._discard_if_interrupted(error)

    def _discard_if_interrupted(self, error: BaseException) -> None:
        if isinstance(error, Exception) and self._is_interruption(error):
            # A signal handler has interrupted the driver, whose state is now unknown.
            # SQLAlchemy closes the connection only for an exit or a cancellation.
            self.connection.invalidate()

    def _is_interruption(self, error: BaseException) -> bool:
        known = (self._dialect.loaded_dbapi.Error, *_EXPECTED_ERRORS)
        return not isinstance(error, known)

    def _is_disconnect(self, error: Any) -> bool:
        is_drivers = isinstance(error, self._dialect.loaded_dbapi.Error)
        return is_drivers and self._dialect.is_disconnect(error, self._dbapi, None)

    def _is_idle(self) -> bool:
        """Return whether the driver reports no transaction. Not every driver knows."""
        if self._is_in_transaction is None or self.connection.invalidated:
            return False
        return not self._is_in_transaction(self._driver)


def _parameters_of(context: object) -> object:
    # An execution context has no `parameters` while it reads a sequence or a primary
    # key's SQL default.
    return getattr(context, "parameters", ())


@cached_by_sql
def _use_of_last_id(sql: str) -> tuple[str | None, bool]:
    """Return any call that reads the last inserted id, and whether that id stays."""
    return last_id_call(sql), not may_generate_id(sql)


def _is_nested_rollback(context: Any) -> bool:
    """Return whether SQLAlchemy, and not raw SQL, is rolling back to a savepoint."""
    return isinstance(context.invoked_statement, RollbackToSavepointClause)


def _is_reflection_attempt(sql: str, context: Any) -> bool:
    """Recognize a query of SQLAlchemy's reflection whose error it catches itself."""
    if context.execution_options.get("skip_user_error_events"):
        return sql.startswith(("DESCRIBE ", "SHOW "))  # MySQL's test for a table
    # SQLite has this table only in the schema `temp`.
    return sql.startswith("SELECT sql FROM") and ".sqlite_temp_master" in sql


# --------------------------------------------------------------------------------------
# Follows a transaction's savepoints, to know what a rollback to one has undone.


class Savepoints:
    """The savepoints that have been set since the hold began, and are still open."""

    def __init__(self) -> None:
        # A clock that advances with each savepoint. A rollback to a savepoint undoes
        # what happened at or after that savepoint's time.
        self.now = 0
        self._open: list[tuple[str, int]] = []

    @property
    def innermost(self) -> tuple[str, int]:
        """The name and the time of the newest savepoint."""
        return self._open[-1]

    def time_of(self, name: str) -> int:
        """Return when a savepoint was set, or 0 if it precedes the hold."""
        return next((time for other, time in reversed(self._open) if other == name), 0)

    def apply(self, statement: SavepointStatement) -> int | None:
        """Record a statement. For a rollback, return the time of its savepoint."""
        if statement.action == "set":
            self.now += 1
            self._open.append((statement.name, self.now))
            return None
        time = self.time_of(statement.name)
        is_rollback = statement.action == "rollback"
        # A savepoint remains after a rollback to it.
        first_ended = time + 1 if is_rollback else time
        while self._open and self._open[-1][1] >= first_ended:
            self._open.pop()
        return time if is_rollback else None


# --------------------------------------------------------------------------------------
# Closes a connection that its next user must not get, when it returns to its pool.
#
# Until then it stays open, because a `Connection` would reconnect without its settings.
# Leaving it to the next checkout would keep its locks for as long as the pool is idle.

# The key in `Connection.info`, which SQLAlchemy clears for each new connection.
_REASONS = "inboxgen_reasons_to_close"


def retire(pool: Pool, info: dict[Any, Any], reason: object) -> None:
    """Have the pool close the connection with this `info`, instead of keeping it."""
    info.setdefault(_REASONS, set()).add(reason)
    is_shared = isinstance(pool, StaticPool)  # Another session may still be using it.
    listen_at_any_time(pool, "checkin", _close_at_checkout if is_shared else _close)


def reinstate(info: dict[Any, Any], reason: object) -> None:
    """Withdraw one reason to close a connection."""
    info.get(_REASONS, set()).discard(reason)


def _close(_driver: object, entry: Any) -> None:
    if entry.info.get(_REASONS):
        entry.invalidate()


def _close_at_checkout(_driver: object, entry: Any) -> None:
    if entry.info.get(_REASONS):
        entry.invalidate(soft=True)
