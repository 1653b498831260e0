"""Watches the savepoint of a `deduplicate_*` block. The hold guards its transaction."""

from collections.abc import Callable
from contextlib import ExitStack
from typing import Any, NoReturn
from weakref import ref

from sqlalchemy import Connection, ExceptionContext, event, exc
from sqlalchemy.orm import Session, SessionTransaction

from ..core.classifier import Verdict
from ..core.errors import AtomicityError
from ..core.hold import hold_of, hold_on
from ..core.sql_text import parse_savepoint
from ..core.sqlalchemy_internals import listen_at_any_time
from ..inbox.definition import InboxDefinition

_COMMIT_IN_BLOCK = (
    "commit() was called inside the block. Commit after the block. Run a service that "
    "must commit in service_session(session, SessionLocal)."
)
TRANSACTION_ENDED = (
    "the transaction failed or ended inside the block. Roll back, and retry the "
    "transaction. To undo the block's work, raise instead of calling rollback()."
)

# The references are weak because an exception from a signal handler can skip close().
_open_guards: set[ref["Guard"]] = set()


class Guard:
    """Listeners that stop the savepoint's early release, and record database errors.

    A subclass describes a database on which an error affects more than its statement.
    """

    def __init__(
        self,
        inbox: InboxDefinition,
        savepoint: SessionTransaction,
        connection: Connection,
    ) -> None:
        self.inbox = inbox
        self.connection = connection
        self.backend = inbox.backend(connection.dialect)
        # Raised again at the end of the block, in case the block caught it.
        self.violation: str | None = None
        # The errors that no rollback to a savepoint has recovered from.
        self.errors: list[exc.DBAPIError] = []
        # The error that the latest such rollback recovered from.
        self.undone_error: exc.DBAPIError | None = None
        # Whether the last statement was such a rollback.
        self.has_rolled_back = False
        self.may_release = False
        self._savepoint = savepoint
        self._errors_before_savepoint: dict[str, int] = {}
        self._listeners = ExitStack()

    def open(self) -> None:
        """Add the listeners."""
        session, connection = self._savepoint.session, self.connection
        self._listen(session, "before_commit", self.before_session_commit)
        self._listen(session, "after_begin", self._refuse_new_transaction)
        self._listen(connection, "before_cursor_execute", self.before_statement)
        self._listen(connection, "after_cursor_execute", self.after_statement)
        # SQLAlchemy offers this event for an engine, but not for one connection.
        listen_at_any_time(connection.dialect, "handle_error", _record_error)
        _open_guards.add(ref(self, _open_guards.discard))

    def close(self) -> None:
        """Remove the listeners from the session and the connection."""
        _open_guards.discard(ref(self))
        self._listeners.close()

    def raise_violation(self) -> None:
        """Raise the error of a rejected action again, in case it was caught."""
        if self.violation:
            raise AtomicityError(self.violation)

    def original_error(self) -> exc.DBAPIError | None:
        """Return the error that ended the transaction, rather than its consequences."""
        for error in self.errors:
            if self.inbox.classifier.classify(error) is Verdict.TRANSIENT:
                return error
        return self.errors[0] if self.errors else None

    def may_be_aborted(self) -> bool:
        """Return whether a recorded error can have aborted the transaction."""
        return False

    def can_recover(self) -> bool:
        """Return whether the transaction may continue once the block is undone."""
        return True

    def confirm_rollback(self) -> bool:
        """Return whether the rollback to the savepoint has undone the whole block."""
        return True

    def before_session_commit(self, session: Session) -> None:
        """Reject the session's commit."""
        # The block may release the savepoints that it has set itself.
        is_inner = session.get_nested_transaction() not in (None, self._savepoint)
        if not is_inner and not self.may_release:
            self._reject(_COMMIT_IN_BLOCK)

    def before_statement(self, statement: str, **_: object) -> None:
        """Reject a statement that ends the transaction or outlasts it.

        The hold would also reject the first kind, but then refuse the earlier work too.
        """
        self.has_rolled_back = False
        database = self.backend.database
        if command := database.ending_command(statement) or database.lasting_command(
            statement
        ):
            self._reject(
                f"{command} ends or outlasts the transaction. Run it outside the block."
            )

    def after_statement(self, statement: str, **_: Any) -> None:
        """Forget the errors that a rollback to a savepoint has recovered from."""
        savepoint = parse_savepoint(statement)
        if savepoint is None:
            return
        if savepoint.action == "set":
            self._errors_before_savepoint[savepoint.name] = len(self.errors)
        elif savepoint.action == "rollback":
            self.has_rolled_back = True
            self.undone_error = self.original_error()
            del self.errors[self._errors_before_savepoint.get(savepoint.name, 0) :]

    def _listen(self, target: object, name: str, listener: Callable[..., None]) -> None:
        event.listen(target, name, listener, named=True)
        self._listeners.callback(event.remove, target, name, listener)

    def _refuse_new_transaction(self, connection: Connection, **_: object) -> None:
        """Hold the connection on which the session continues after a rollback."""
        if connection.engine is self.connection.engine and not hold_of(connection):
            hold = hold_on(self.inbox, connection)
            hold.set_mistake(TRANSACTION_ENDED)
            self._listeners.enter_context(hold.work(ends_hold=True))

    def _reject(self, message: str) -> NoReturn:
        self.violation = message
        raise AtomicityError(message)


def _record_error(context: ExceptionContext) -> None:
    error = context.sqlalchemy_exception
    if not isinstance(error, exc.DBAPIError):
        return
    for reference in _open_guards.copy():  # other threads change the set
        guard = reference()
        if guard and guard.connection is context.connection:
            guard.errors.append(error)
