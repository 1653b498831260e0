# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Process each message once, by committing its marker and its effect together.

A marker is a row in the inbox table that records that a consumer has processed a
message. The claim is the INSERT of that row, and the effect is what the handler writes.
A unique key lets only one delivery of a message succeed with its claim.
"""

from collections.abc import Callable
from functools import partial
from typing import Any, Generic, NamedTuple, TypeVar, cast

from sqlalchemy import Connection, Insert, RowMapping, Select, Update, exc
from sqlalchemy.orm import Session

from ..claims.claim import insert_marker
from ..claims.classifier import Fault
from ..claims.database import HAS_WRITTEN
from ..claims.errors import NO_MARKER, RefusedWithoutMarker
from ..claims.hold_statements import UNSTREAMED
from ..guards.guard import Guard
from ..guards.other_commits import OtherCommits
from ..inbox.definition import Aliased, Codec, InboxDefinition, Key, MarkerStatement
from ..inbox.markers import expect_none, read_marker, store_result
from ..inbox.outcomes import Report
from ..sessions.factories_sync import (
    as_scoped,
    ensure_context,
    given_session,
    own_scope,
)
from ..sessions.fixtures_sync import TEST_SOURCES
from ..sessions.flavor_sync import IS_ASYNC
from .restart_sync import forbid_restart, run_restartable
from .transactions_sync import (
    Transaction,
    check_isolation_level,
    commit,
    transaction,
    wait_for_standby,
)

_M = TypeVar("_M")
_R = TypeVar("_R")
_S = TypeVar("_S", bound=Session)

# The errors that a claim can get when another delivery with the same key came first.
_CONFLICTS = {Fault.UNIQUE_OURS, Fault.UNIQUE_OTHER, Fault.RETRY, Fault.LOCK_WAIT}
# The text of a TimeoutError, which `classify` calls TRANSIENT.
_RACED = "a purge or another copy changed the message's marker. Deliver it again."


class _Conflict(NamedTuple):
    """The reason why a claim wrote no marker."""

    error: Exception
    timed_out: bool = False  # while it waited for the lock of another delivery
    is_readable: bool = False  # whether its transaction can look for the marker


class Marking(Generic[_S, _R]):
    """The transactions on the marker of one message and one consumer.

    `consumer` is stored in the marker, so every message is new to a different name.
    With an empty name, no marker is written and the handler always runs. Without a
    `codec`, the handler must return None.
    """

    def __init__(
        self,
        inbox: InboxDefinition,
        sessions: _S | Callable[[], _S],
        consumer: str,
        key: Key,
        fingerprint: str | None = None,
        codec: Codec[_R] | None = None,
    ) -> None:
        self.inbox = inbox
        self.sessions = sessions
        self.consumer = consumer
        self.key = key
        self.fingerprint = fingerprint
        self.codec = codec
        self._values = inbox.values(consumer, key)

    def consume(self, message: _M, handler: Callable[[_S, _M], _R]) -> Report[_R]:
        """Run `handler` unless the consumer has already processed the message.

        Raises AtomicityError, RefusedWithoutMarker, or the error of the handler, a
        flush or the commit, each after a rollback. Do not acknowledge in that case.
        """
        sessions = self.sessions
        if not (isinstance(sessions, Session) or as_scoped(sessions)):
            return self.consume_anew(message, handler)
        with ensure_context(self.inbox, sessions), own_scope(sessions):
            if session := self._open_session():
                return self._continue(session, message, handler)
            return self.consume_anew(message, handler)

    def consume_anew(
        self,
        message: _M,
        handler: Callable[[_S, _M], _R],
        step: MarkerStatement | None = None,
    ) -> Report[_R]:
        """Like consume(), for a session without a transaction. It may need several."""
        attempt = run_restartable(
            self.inbox, self.sessions, self._attempt, message, handler, step
        )
        if isinstance(attempt, Exception):
            # The conflicting marker may have been rolled back or purged, so retry once.
            attempt = self._attempt(message, handler, step)
        if not isinstance(attempt, Exception):
            if attempt.status == "parked" and step is None and self.inbox.leases:
                # The consumer had an external effect. If its claim was released, that
                # effect did not happen, and this transaction can take its place.
                step = self.inbox.leases.complete_released(self.inbox)
                return self.consume_anew(message, handler, step)
            return attempt
        if self.inbox.classifier.diagnose(attempt) is Fault.RETRY:
            raise attempt
        error = RefusedWithoutMarker(f"{self.consumer}, {self.key}: {NO_MARKER}")
        error.__context__ = attempt  # shown in the traceback, but ignored by classify()
        raise error

    def find(self, *, before_claim: bool = False) -> Report[_R] | None:
        """Look up the message's committed marker. Return None if there is none.

        `before_claim` is for `fast_path`, where no claim has waited for other writers.
        """
        return run_restartable(self.inbox, self.sessions, self._find, before_claim)

    def has_open_transaction(self) -> bool:
        """Return whether consume() will continue the application's transaction."""
        sessions = self.sessions
        if not (isinstance(sessions, Session) or as_scoped(sessions)):
            return False
        with ensure_context(self.inbox, sessions), own_scope(sessions):
            return self._open_session() is not None

    def _open_session(self) -> _S | None:
        if self.inbox in TEST_SOURCES:
            return None  # a test's delivery always gets a savepoint of its own
        session = cast("_S", given_session(self.sessions))
        return session if session.in_transaction() else None

    def _continue(
        self, session: _S, message: _M, handler: Callable[[_S, _M], _R]
    ) -> Report[_R]:
        """Deliver in the application's open transaction, and commit it or raise.

        A restart, or a lookup in a second transaction, would lose its earlier work.
        """
        with transaction(self.inbox, session) as begun:
            _, connection, guard = begun
            if not self.consumer or self._insert(session, guard):
                return self._process(begun, message, handler)
            lookup = guard.backend.find_in_transaction
            marker = self._look_up(connection, lookup)
            if marker is None:
                raise exc.TimeoutError(_RACED)
            report = read_marker(self.inbox, marker, self.fingerprint, self.codec)
            commit(session, guard)
            return report

    def _insert(self, session: Session, guard: Guard) -> bool:
        """Claim like `claim_*`, which leaves the transaction intact for a duplicate."""
        inbox = self.inbox
        columns = {inbox.fingerprint: self.fingerprint} if inbox.fingerprint else None
        insert = partial(insert_marker, inbox, session, guard.hold, self.consumer)
        key = self.key
        guard.has_claimed = is_new = insert(key, columns)
        if is_new and isinstance(key, Aliased) and not insert(key.alias, columns):
            raise exc.TimeoutError(_RACED)
        return is_new

    def _find(self, before_claim: bool) -> Report[_R] | None:
        with transaction(self.inbox, self.sessions) as begun:
            _, connection, guard = begun
            if before_claim:
                check_isolation_level(connection)
            return self._read(begun, guard.backend.find)

    def _attempt(
        self,
        message: _M,
        handler: Callable[[_S, _M], _R],
        step: MarkerStatement | None,
    ) -> Report[_R] | Exception:
        """Claim the message, run `handler` and commit.

        Returns the claim's error if the claim was rejected and no marker was found.
        """
        with transaction(self.inbox, self.sessions) as begun:
            _, connection, guard = begun
            conflict = self._claim(connection, guard, self._values, step)
            if conflict is None:
                if step is None and isinstance(self.key, Aliased):
                    alias = self.inbox.values(self.consumer, self.key.alias)
                    if self._claim(connection, guard, alias) is not None:
                        # Roll back. The redelivery finds the other delivery's marker.
                        return Report("in progress")
                return self._process(begun, message, handler)
            if conflict.is_readable:
                existing = self._read(begun, guard.backend.find_in_transaction)
                if existing is not None:
                    return existing
        if conflict.timed_out:
            return Report("in progress")
        return self._explain(conflict.error)

    def _claim(
        self,
        connection: Connection,
        guard: Guard,
        values: dict[str, object],
        step: MarkerStatement | None = None,
    ) -> _Conflict | None:
        """Write the marker. Return None on success, or the conflict that stopped it."""
        if not self.consumer:
            return None  # a naturally idempotent consumer needs no marker
        row = {**values}
        if self.inbox.fingerprint:
            row[self.inbox.fingerprint] = self.fingerprint
        statement: Insert | Update = guard.backend.claim
        if step:
            statement = step.statement[guard.database]
            row |= step.values
        # Only an INSERT stores the extra columns, so the first copy's values stay.
        if self.inbox.extra and isinstance(statement, Insert):
            [extra] = self.inbox.extra.values(connection, [self.key])
            row |= extra
        try:
            wrote = self._execute_claim(connection, guard, statement, row)
        except Exception as error:  # a handle_error listener can replace the DBAPIError
            fault = self.inbox.classifier.diagnose(error)
            if fault in _CONFLICTS:
                return _Conflict(error, timed_out=fault is Fault.LOCK_WAIT)
            raise
        guard.has_claimed |= wrote
        if wrote:
            return None
        is_readable = not guard.database.claims_cautiously
        return _Conflict(RefusedWithoutMarker(), is_readable=is_readable)

    def _execute_claim(
        self,
        connection: Connection,
        guard: Guard,
        statement: Insert | Update,
        row: dict[str, object],
    ) -> bool:
        self.inbox.check_table(connection)
        return guard.hold.claim(self.inbox, statement, row)

    def _process(
        self,
        begun: Transaction[_S],
        message: _M,
        handler: Callable[[_S, _M], _R],
    ) -> Report[_R]:
        """Run the handler of a claimed message, and commit."""
        session, connection, guard = begun
        if not guard.hold.is_taken:  # the consumer needs no marker
            self._take_hold(connection, guard)
        forbid_restart()
        if self.inbox.context:
            self.inbox.context.before_handler(session)
        others = OtherCommits(guard, self.consumer, self.key, is_async=IS_ASYNC)
        with others:
            result = handler(session, message)
        if others.have_uncommitted_writes():
            others.reject(session)
        if self.codec is None:
            expect_none(self.inbox, result)
        guard.check()
        if self.codec:
            text = self.codec.dump(result)
            update = store_result(self.inbox, self._values, text)
            connection.execute(update, execution_options=UNSTREAMED)
        commit(session, guard)
        return Report("processed", result)

    def _take_hold(self, _connection: Connection, guard: Guard) -> None:
        guard.hold.take()

    def _explain(self, conflict: Exception) -> Report[_R] | Exception:
        """Return the outcome of a rejected claim, or an error if it has no marker."""
        # A trigger or another unique key can also reject the claim of a new message, so
        # only a committed marker proves that the message is a duplicate.
        try:
            return self.find() or conflict
        except Exception as error:
            if not self.inbox.lookup_takes_locks:
                raise
            # A locking read can time out or deadlock, like the claim.
            fault = self.inbox.classifier.diagnose(error)
            if fault is Fault.LOCK_WAIT:
                return Report("in progress")
            if fault is Fault.RETRY:
                return error
            raise

    def _look_up(
        self, connection: Connection, lookup: Select[Any]
    ) -> RowMapping | None:
        rows = connection.execute(lookup, self._values, execution_options=UNSTREAMED)
        return rows.mappings().first()

    def _read(self, begun: Transaction[_S], lookup: Select[Any]) -> Report[_R] | None:
        """Report the marker that `lookup` finds, once any standby has it too."""
        session, connection, guard = begun
        marker = self._look_up(connection, lookup)
        # If this transaction has written, a trigger may have written the marker.
        if marker is None or marker.get(HAS_WRITTEN):
            return None
        forbid_restart()  # waiting for a standby commits
        wait_for_standby(session, guard, marker)
        return read_marker(self.inbox, marker, self.fingerprint, self.codec)
