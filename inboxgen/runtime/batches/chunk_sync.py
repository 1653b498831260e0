# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""One transaction of a batch, and the checks between the calls of its handler."""

from abc import ABC, abstractmethod
from typing import Any, Generic, TypeVar

from sqlalchemy import Connection
from sqlalchemy.orm import Session

from ..claims.classifier import Fault
from ..claims.errors import AtomicityError, RefusedWithoutMarker
from ..claims.hold import hold_of
from ..claims.other_sessions import current_watch
from ..inbox.definition import Codec
from ..sessions.flavor_sync import core_connection
from ..support.text import describe
from . import PROCESSED
from .progress import Outcomes, Progress
from .statements import STILL_OPEN, BatchStatements

_S = TypeVar("_S", bound=Session)
_M = TypeVar("_M")
_R = TypeVar("_R")

# These drivers commit each statement separately once their transaction has ended.
_FALL_BACK_TO_AUTOCOMMIT = ("asyncpg", "psycopg2")


class Handling(ABC, Generic[_S, _M, _R]):
    """A way to pass the messages of a chunk to the handler. See `handling`."""

    codec: Codec[_R] | None = None

    @abstractmethod
    def handle(self, session: _S, connection: Connection, chunk: "Chunk[_M]") -> None:
        """Run the handler on the claimed messages, in delivery order."""

    def reports(self, indexes: list[int]) -> Outcomes:
        """Return the outcomes of the deliveries in a committed chunk."""
        return dict.fromkeys(indexes, PROCESSED)


class Chunk(Generic[_M]):
    """The deliveries that share one transaction."""

    def __init__(
        self, statements: BatchStatements, progress: Progress[_M], indexes: list[int]
    ) -> None:
        self.inbox = statements.inbox
        self.progress = progress
        self.indexes = indexes
        # The transaction begins with the usual claim of the first key.
        self.first, *self._others = progress.in_key_order(indexes)
        # The size of the next chunk if the running handler raises. None outside one.
        self.retry_size: int | None = None
        # Whether a failed handler ended the transaction in a way that no guard saw.
        self.may_have_committed = False
        self._statements = statements

    def process(self, session: _S, handling: Handling[_S, _M, _R]) -> None:
        """Claim the remaining messages, then handle all of them."""
        connection = session.connection(bind_arguments=dict(self.inbox.bind))
        self._claim_others(connection)
        savepoint = connection.begin_nested()
        try:
            if self.inbox.context:
                self.inbox.context.before_handler(session)
            handling.handle(session, connection, self)
        except Exception as error:
            # Only an intact savepoint proves that no handler has committed.
            is_intact = savepoint.is_active  # a failed flush has already rolled back
            try:
                if is_intact:
                    savepoint.rollback()
                    is_intact = not self._has_lost_savepoints(connection)
            except Exception as rollback_error:  # as after a commit
                reason = describe(rollback_error)
                self.inbox.log.warning("savepoint rollback failed: %s", reason)
                is_intact = False
            if not is_intact:
                fault = self.inbox.classifier.diagnose(error)
                self.may_have_committed = fault not in (Fault.RETRY, Fault.UNAVAILABLE)
            raise
        self.retry_size = None

    def before_handler(self, indexes: list[int], retry_size: int) -> None:
        """Hold these messages responsible for errors and writes in other sessions."""
        self.retry_size = retry_size
        if others := current_watch():
            progress = self.progress
            others.messages = {
                (progress.consumer, progress.keys[index]) for index in indexes
            }

    def after_handler(
        self, session: Session, connection: Connection, indexes: list[int]
    ) -> None:
        """Raise AtomicityError if the handler of these messages broke a rule.

        The commit checks too, but by then later handlers may have hidden the evidence,
        or had their raw statements autocommitted.
        """
        is_open = True
        if connection.dialect.name == "mssql":
            trancount = connection.exec_driver_sql(STILL_OPEN)
            is_open = bool(trancount.scalar())
        elif connection.dialect.driver in _FALL_BACK_TO_AUTOCOMMIT:
            is_open = not self._has_left_transaction(connection)
        if not is_open:
            error = AtomicityError(
                "the handler ended the batch's transaction. Use session.begin_nested() "
                "instead of COMMIT or ROLLBACK."
            )
            self.progress.fail(indexes, error)
            raise error
        others = current_watch()
        if others and others.have_uncommitted_writes():
            try:
                others.reject(session)
            except AtomicityError as error:
                if len(indexes) == 1 or others.have_uncommitted_writes():
                    self.progress.fail(indexes, error)  # smaller chunks would fail too
                raise

    def _claim_others(self, connection: Connection) -> None:
        """Insert the markers after the first, and raise unless all are new."""
        progress = self.progress
        rows = [progress.key_values[index] for index in self._others]
        if self._statements.fingerprints:
            fingerprints = map(progress.fingerprints.get, self._others)
            rows = [(*row, last) for row, last in zip(rows, fingerprints, strict=True)]
        if self.inbox.extra:
            keys = [progress.keys[index] for index in self._others]
            extras = self.inbox.extra.values(connection, keys)
            pairs = zip(rows, extras, strict=True)
            rows = [(*row, *extra.values()) for row, extra in pairs]
        claim_all = self._statements.claim_all
        if rows and not claim_all(connection, progress.consumer, rows):
            raise RefusedWithoutMarker
        self._hold_others(connection)

    def _hold_others(self, connection: Connection) -> None:
        progress = self.progress
        keys = (progress.keys[index] for index in self._others)
        if hold := hold_of(connection):
            hold.add_companions(
                self.inbox.values(progress.consumer, key) for key in keys
            )

    def _has_lost_savepoints(self, connection: Connection) -> bool:
        hold = hold_of(connection)
        return hold is not None and hold.has_lost_savepoints

    def _has_left_transaction(self, connection: Connection) -> bool:
        if connection.closed or connection.invalidated:
            return False
        driver = self.inbox.drivers[connection.dialect.driver]
        if driver.is_in_transaction is None:
            return False
        # The pool's `driver_connection` is None for a detached connection.
        dbapi_connection: Any = core_connection(connection).connection.dbapi_connection
        own = connection.dialect.get_driver_connection(dbapi_connection)
        return not driver.is_in_transaction(own)
