"""The hold, which guards one transaction from its first claim until its end.

The invariant: a COMMIT that SQLAlchemy sends stores either no new marker, or the marker
together with every statement of the handler. Each database has a subclass, which deals
with commits that bypass SQLAlchemy, such as the driver's or a procedure's.

A hold is created before the claim. It is "taken" once there is something to guard,
usually a new marker. A taken hold has a "witness": a cursor, savepoint or row whose
absence shows that the transaction has been committed or rolled back.

All inboxes of a process share a connection's hold, whichever copy of this module they
have, so its public names must not depend on the spec. See shared_state.py.
"""

from collections.abc import Callable, Generator, Iterable, Mapping
from contextlib import contextmanager, suppress
from functools import partial
from threading import Lock
from typing import Any, ClassVar, Final, cast
from weakref import WeakMethod, WeakSet, ref

from sqlalchemy import (
    Connection,
    CursorResult,
    Dialect,
    Engine,
    Executable,
    TwoPhaseTransaction,
    event,
    exc,
)

from .classifier import Verdict, package_of
from .errors import AtomicityError
from .hold_statements import ENDED, FINISHED, OVERLAP, State, StatementGuard
from .inbox import Inbox
from .shared_state import HOLD
from .sqlalchemy_internals import (
    intercept_pooled,
    listen_at_any_time,
    listen_first,
    listeners_of,
    stop_intercepting,
)

# The packages that define the errors of databases that can refuse a commit.
_DRIVERS = ("asyncpg", "pg8000", "psycopg", "psycopg2", "sqlalchemy", "sqlite3")
IN_USE = (
    "the connection is in another delivery's transaction. Use a pool that gives each "
    "session its own connection."
)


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


class Work:
    """The period in which a message's claim and handler run, and no commit may.

    It ends with close(), or at the end of a `with` statement on this object.
    """

    def __init__(self, end: Callable[[], None]) -> None:
        self._end: Callable[[], None] | None = end

    def __enter__(self) -> None:
        pass

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Stop rejecting commits for this message. A second call is safe."""
        end, self._end = self._end, None
        if end:
            end()


class Hold(StatementGuard):
    """Guards the driver's commit and rollback, in addition to the statements.

    The methods are in the order of a delivery. Some are called only by optional
    modules, which a package may lack.
    """

    # Whether this class sends its own statements in one round trip with others, where
    # the driver allows that.
    saves_round_trips: ClassVar[bool] = False

    def __init__(self, inbox: Inbox, connection: Connection) -> None:
        super().__init__(inbox, connection)
        self.transaction: Final = connection.get_transaction() or connection.begin()

        # A commit is early while a `Work` is open, or one of the session transactions
        # from `commit_with` is active.
        self._open_work = 0
        self._session_transactions: WeakSet[Any] = WeakSet()
        # Whether a rollback means that the handler has failed. If not, the application
        # may have finished and committed on the driver, so CheckedHold keeps the
        # marker.
        self._knows_end_of_work = False
        self._is_temporary = False
        self._new_id: int | None = None
        self._pool_proxies: list[object] = []  # SQLAlchemy's pooled connections.
        self._taken_at = 0  # See `Savepoints.now`.

        # Intercept first. Until then `is_current` is false, and another thread that
        # found this hold on the connection would end it.
        self.intercept(connection)
        self._register()
        if isinstance(self.transaction, TwoPhaseTransaction):
            event.listen(connection, "prepare_twophase", _before_prepare)
            event.listen(connection, "rollback_twophase", _before_twophase_rollback)

    @property
    def is_taken(self) -> bool:
        """Whether the database or a witness now guards the transaction."""
        return self._state is State.TAKEN

    @property
    def is_committed(self) -> bool:
        """Whether the transaction has committed."""
        return self._state is State.COMMITTED

    @property
    def is_temporary(self) -> bool:
        """Whether the hold ends with its first `Work`, before the transaction does."""
        return self._is_temporary

    @property
    def new_id(self) -> int | None:
        """The first id that the newest claim has inserted, if it is known."""
        return self._new_id

    def work(self, *, ends_hold: bool = False) -> Work:
        """Reject every commit from now on, until the returned `Work` is closed.

        Callers open it before the claim, during which an event listener could commit.
        With `ends_hold`, closing it also ends the hold, unless `keep_until_commit` is
        called meanwhile. That is for a delivery in a savepoint of a test's transaction.
        """
        self._is_temporary |= ends_hold
        self._open_work += 1
        return Work(partial(self._end_work, ends_hold))

    def keep_until_commit(self) -> None:
        """Make a temporary hold last until the transaction ends.

        `claim_*` needs that, because it cannot know when the application's code ends.
        """
        self._is_temporary = False

    def commit_with(self, session_transaction: Any, *, ends_work: bool) -> None:
        """Reject every commit except the session's own, even one by its listeners.

        With `ends_work`, a rollback instead of that commit means that the handler has
        failed.
        """
        self._session_transactions.add(session_transaction)
        self._knows_end_of_work |= ends_work

    def leave_end_to_application(self) -> None:
        """Record that the session has committed, so a later rollback is no failure.

        If the application owns the Connection, it may still commit on the driver.
        """
        self._knows_end_of_work = False

    def fail_work(self, reason: str, since: int | None) -> None:
        """Call `fail` for a `with` block of the application that has failed.

        If a commit has bypassed the hold and stored the block's marker, the rollback
        then deletes that marker. See checked_hold.py.
        """
        self._knows_end_of_work = True
        self.fail(reason, since)

    def intercept(self, connection: Connection) -> None:
        """Pass a Connection's commits and rollbacks to this hold.

        With StaticPool, several Connections can share the held driver connection.
        """
        if (pooled := connection.connection) not in self._pool_proxies:
            self._pool_proxies.append(pooled)
            intercept_pooled(pooled, self)

    def is_current(self) -> bool:
        """Return whether the hold still applies.

        It does while its transaction is active, and also after an early end of the
        transaction, for as long as the handler is still running.
        """
        if not self._pool_proxies or self.transaction.is_active:
            return bool(self._pool_proxies)  # `end` empties it.
        return not self.connection.closed and self._has_open_work()

    def is_over_for(self, connection: Connection) -> bool:
        """Return whether the hold has finished, and `connection` is the next user.

        A pool can lend the driver's connection again before the previous Connection
        reports that it is closed.
        """
        has_ended = self._state in FINISHED and not self.transaction.is_active
        return has_ended and connection is not self.connection

    def claim(
        self, inbox: Inbox, statement: Executable, row: Mapping[str, object]
    ) -> bool:
        """Execute the claim of one message, and return whether it wrote its row."""
        count = self.count_rows(statement, row, is_claim=True)
        if count > 1:
            self.discard("a hook turned the claim into a REPLACE or an upsert")
        if count:
            self.keep(inbox, statement, row)
            self.note_new_markers()
        return count == 1

    def claim_many(
        self, statement: Executable, arrays: Mapping[str, object]
    ) -> CursorResult[Any] | None:
        """Execute a claim that returns its rows. Return None if that is unsupported."""
        return None

    def keep(
        self, inbox: Inbox, statement: Executable, row: Mapping[str, object]
    ) -> None:
        """Take the hold for a claim that has just succeeded."""
        self.take()

    def add_companions(self, keys: Iterable[dict[str, object]]) -> None:
        """Note further markers that were inserted right after the newest claim."""

    def take(self) -> None:
        """Guard the statements that follow, even if there is no new marker."""
        if self._state is State.OPEN:
            self._take()
            self._note_taken()

    def resume_after_rejection(self) -> bool:
        """Forget a claim's unique violation, and return whether SQL can still run."""
        self._failure = ""
        return True

    def complete_savepoint(self) -> None:
        """Record that the application's code in the innermost savepoint succeeded."""

    def release(self) -> None:
        """Let the database accept a COMMIT, or raise if it would store only a part."""
        self._check_driver()
        if self.is_taken:
            self._release_or_raise(self._release)
            self._note_released()

    def prepare(self) -> None:
        """End the hold before a two-phase transaction is prepared and committed."""
        if self._open_work:
            self.reject(self.inbox.early_commit)
        self.release()
        self.end(keeps_transaction=True)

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
                self._state = State.COMMITTED
                self.end()
        except Exception as error:
            if self._state not in FINISHED:
                self._discard_if_interrupted(error)
            if self._state not in FINISHED and not self.connection.invalidated:
                try:
                    self.rollback()  # SQLAlchemy would not send one.
                except self._dialect.loaded_dbapi.Error:
                    # SQLAlchemy must see a disconnect itself, to renew its pool.
                    if not self._is_disconnect(error):
                        self.connection.invalidate()
            raise

    def rollback(self) -> None:
        """Replace the `rollback` of SQLAlchemy's pooled connection."""
        self._mistake = self._mistake or ENDED
        self._note_rolled_back()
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
        """Return a clearer error to raise instead of `error`, after the rollback."""
        cause = (error.orig if isinstance(error, exc.DBAPIError) else None) or error
        # Check the package first. `_is_refused_commit` calls str(), which can itself
        # raise for an exception that the application has defined.
        if package_of(cause) not in _DRIVERS or not self._is_refused_commit(cause):
            return None
        # Set `__context__` and not `__cause__`. SQLite rejects the commit with
        # SQLITE_BUSY, so `classify` would follow a cause and return TRANSIENT.
        explained = AtomicityError(self.inbox.early_commit)
        explained.__context__ = error
        return explained

    def end(self, *, keeps_transaction: bool = False) -> None:
        """Stop holding. Roll back a transaction that SQLAlchemy has left open."""
        if self._pool_proxies and not (self._state in FINISHED or keeps_transaction):
            # A `commit` listener has raised. A failed rollback must not hide its error.
            with suppress(Exception):
                self.rollback()
        while self._pool_proxies:
            stop_intercepting(self._pool_proxies.pop())

    @contextmanager
    def suspended(self) -> Generator[Any, None, None]:
        """Yield the pooled connection, for a transaction that is not held."""
        pooled, reference = self._pool_proxies[0], self._info.pop(HOLD)
        stop_intercepting(pooled)
        try:
            yield pooled
        finally:
            self._info[HOLD] = reference
            intercept_pooled(pooled, self)

    def before_invalidation(self) -> None:
        """Record the loss of the connection, and stop a handler that reconnects."""
        self._note_rolled_back()
        if self._has_open_work():
            # A strong reference would keep the closed driver connection alive.
            refuse = partial(_call_if_alive, WeakMethod(self._refuse_retry))
            event.listen(self.connection, "before_cursor_execute", refuse)

    # What differs by database.

    def _take(self) -> None:
        """Create the witness, which later shows that the transaction is intact."""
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
        if self._taken_at >= since:
            self._note_released()

    def _is_refused_commit(self, error: BaseException) -> bool:
        """Recognize the error with which the database has stopped a commit."""
        return False

    # What those methods share.

    def _register(self) -> None:
        """Become the connection's hold, unless another thread or task just has."""
        reference = ref(self)
        earlier = self._info.setdefault(HOLD, reference)
        other = earlier()
        is_free = other in (None, self) or other.is_over_for(self.connection)
        # CPython can switch threads at a function call, so there must be no call
        # between the following check of `_info` and the assignment.
        if is_free and HOLD in self._info and self._info[HOLD] is earlier:
            self._info[HOLD] = reference
        else:
            stop_intercepting(self._pool_proxies.pop())
            raise AtomicityError(IN_USE, misconfigured=True)

    def _end_work(self, ends_hold: bool) -> None:
        self._open_work -= 1
        if ends_hold and self._is_temporary:
            self.end(keeps_transaction=True)

    def _refuse_retry(self) -> None:
        """Stop a handler that has reconnected. Its new connection has no hold."""
        if self._has_open_work():
            self.check()

    def _note_taken(self) -> None:
        if self._state is State.OPEN:
            self._state, self._taken_at = State.TAKEN, self.savepoints.now

    def _note_released(self) -> None:
        if self._state is State.TAKEN:
            self._state = State.OPEN

    def _note_rolled_back(self) -> None:
        if self._state is not State.COMMITTED:
            self._state = State.ROLLED_BACK

    def _release_or_raise(self, release: Callable[[], None]) -> None:
        """Call `release`, whose failure means that the transaction is not intact."""
        try:
            release()
        except (exc.DBAPIError, self._dialect.loaded_dbapi.Error) as error:
            if self.inbox.classifier.classify(error) is Verdict.TRANSIENT:
                raise  # A lost connection or a cluster's conflict is not a mistake.
            raise AtomicityError(ENDED) from error

    def _has_open_work(self) -> bool:
        # A session's transaction is no longer active when it sends its own COMMIT, so
        # that commit is allowed.
        is_open = any(item.is_active for item in self._session_transactions)
        return is_open or self._open_work > 0


def _call_if_alive(reference: Callable[[], Any], *_: object) -> None:
    if method := reference():
        method()


def _before_prepare(connection: Connection, _id: object) -> None:
    if not connection.invalidated and (hold := hold_of(connection)):
        hold.prepare()


def _before_twophase_rollback(connection: Connection, *_: object) -> None:
    if not connection.invalidated and (hold := hold_of(connection)):
        hold.end(keeps_transaction=True)


# --------------------------------------------------------------------------------------
# Passes an engine's statements to the hold on their transaction, if there is one.
#
# The listeners are added at an engine's first claim, and stay. They run after the
# application's `before_cursor_execute` listeners, and so see the SQL that is really
# sent.

# Keys in a dialect's attributes, which the other copies of this module see too.
_IS_WATCHED = "inboxgen_is_watched"
_LOCK = "inboxgen_lock"
# The attribute of Engine that stores the statement listener of request_session.py. A
# held transaction skips that listener to save time: no later delivery can continue the
# transaction, so its statements need not be recorded.
BEFORE_HOLD = "inboxgen_before_hold"


def hold_on(inbox: Inbox, connection: Connection) -> Hold:
    """Check the connection, and return the hold on its transaction, or a new one."""
    current = hold_of(connection)
    if current and current.connection is not connection:
        raise AtomicityError(IN_USE, misconfigured=True)
    if current and current.inbox is inbox:
        return current
    inbox.check_engine(connection)
    _watch_engine(connection)
    return current or hold_class(inbox, connection.dialect)(inbox, connection)


def hold_class(inbox: Inbox, dialect: Dialect) -> type[Hold]:
    """Return the kind of hold that an engine's transactions get."""
    name = inbox.backend(dialect).database.names[0]
    return cast("type[Hold]", inbox.holds.get(dialect.driver) or inbox.holds[name])


def _watch_engine(connection: Connection) -> None:
    """Add the listeners once per engine. The flag is on the engine's own dialect."""
    shared = vars(connection.dialect)
    if _IS_WATCHED in shared:
        return
    with shared.setdefault(_LOCK, Lock()):
        if _IS_WATCHED not in shared:
            for name in ("do_execute", "do_executemany", "do_execute_no_params"):
                listen_first(connection.dialect, name, _listener(name))
            listen_at_any_time(connection.engine.pool, "reset", _before_reuse)
            shared[_IS_WATCHED] = True


def _listener(name: str) -> Callable[..., bool]:
    before_hold = getattr(Engine, BEFORE_HOLD, None)

    def execute(cursor: Any, statement: str, *arguments: Any) -> bool:
        """Return True if the statement has been sent."""
        context = arguments[-1]
        hold = context and hold_of(context.root_connection)
        if not hold:
            return False

        def send(sql: str) -> None:
            # As in SQLAlchemy, the first listener that returns True has sent it.
            for other in listeners_of(context.dialect, name):
                is_skipped = other is execute or other is before_hold
                if not is_skipped and other(cursor, sql, *arguments):
                    return
            getattr(context.dialect, name)(cursor, sql, *arguments)

        if context.root_connection is not hold.connection:  # as with StaticPool
            hold.intercept(context.root_connection)
        hold.execute(send, cursor, statement, context)
        return True

    return execute


def _before_reuse(_driver: object, record: Any, state: Any) -> None:
    """Keep a held transaction from returning to the pool."""
    reference = record and record.info.get(HOLD)
    hold = reference and reference()
    # If a `commit` listener has raised, SQLAlchemy skips the pool's rollback although
    # the transaction is still open. `end` rolls it back.
    if hold and state.transaction_was_reset and not hold.is_current():
        hold.end()
