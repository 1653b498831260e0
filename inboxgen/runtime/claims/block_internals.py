"""The private names with which `claim_*` sees the end of the application's block."""

import sys
from functools import partial
from typing import Any
from weakref import ref

from sqlalchemy import Connection, Transaction, TwoPhaseTransaction, exc

from .sqlalchemy_internals import require_names

_get_frame = sys._getframe  # pyright: ignore[reportPrivateUsage]
# Sessions and connections share this method.
_EXIT = Transaction.__exit__.__code__
_require = partial(require_names, library="SQLAlchemy", purpose="hold a transaction")
_require(_EXIT, "_trans_subject", "_transaction_is_closed", "commit", "rollback")
_require(_EXIT, "_transaction_is_active", "type_", "value")
_require(Connection, "_transaction", "_trans_context_manager")


def is_in_with_statement(transaction: Any) -> bool:
    """Return whether the end of a `with` statement will end a session's transaction."""
    return getattr(transaction, "_trans_subject", None) is not None


def intercept_end(transaction: Any, watcher: Any) -> None:
    """Let `watcher` see how a session's transaction or savepoint ends.

    `with session.begin():` has no event for its end, and silently skips its commit
    after a rollback. Only the caller's frame shows that the statement is ending.
    """
    reference = ref(transaction)  # A cycle would keep the session's objects in memory.

    def commit(**options: object) -> None:
        current: Any = reference()
        watcher.commit(
            current,
            partial(current.__class__.commit, current, **options),
            is_early=_ending_statement() is None and is_in_with_statement(current),
            is_by_session=bool(options),  # Only `Session.commit` passes an option.
        )

    def rollback(**options: object) -> None:
        current: Any = reference()
        ending = _ending_statement()
        try:
            current.__class__.rollback(current, **options)
        finally:
            if ending is not None:
                watcher.after_error(ending["value"])

    def is_closed() -> bool:
        current: Any = reference()
        ending = _ending_statement()
        was_closed = bool(current.__class__._transaction_is_closed(current))
        if ending is None:
            return was_closed
        flush_error = getattr(current, "_rollback_exception", None)
        if flush_error and not was_closed:
            # close() would keep what the work has added since, for the next commit.
            current.__class__.rollback(current)
        elif not was_closed:
            current.close()
        elif current.nested:
            flush_error = None  # The work has handled it with the savepoint's rollback.
        if ending["type_"] is None:
            watcher.after_skipped_commit(flush_error)
        else:
            _add_missing_cause(ending["value"], flush_error)
            watcher.after_error(ending["value"])
        return True

    transaction.__dict__.update(
        commit=commit, rollback=rollback, _transaction_is_closed=is_closed
    )


def _ending_statement() -> Any:
    """Return the variables of `__exit__`, if it has called this function's caller."""
    frame = _get_frame(1).f_back  # `await transaction.commit()` has none.
    return frame.f_locals if frame and frame.f_code is _EXIT else None


def _add_missing_cause(error: BaseException, flush_error: BaseException | None) -> None:
    """Make a caught flush error the cause of SQLAlchemy's later refusal."""
    is_consequence = type(error) in (exc.InvalidRequestError, exc.PendingRollbackError)
    if is_consequence and flush_error not in (None, error) and error.__cause__ is None:
        error.__cause__ = flush_error


def reopen(transaction: Any) -> bool:
    """Make a connection's rolled-back transaction commit. Return whether it will."""
    connection = transaction.connection
    # A second rollback of a two-phase transaction would fail.
    if connection.get_transaction() or isinstance(transaction, TwoPhaseTransaction):
        return False
    connection._transaction = transaction
    transaction.is_active = True
    return True


def begin_unchecked(session: Any) -> Any:
    """Begin a transaction, although the `with` statement of an ended one is open."""
    statement, session._trans_context_manager = session._trans_context_manager, None
    try:
        return session.get_transaction() or session.begin()
    finally:
        session._trans_context_manager = statement
