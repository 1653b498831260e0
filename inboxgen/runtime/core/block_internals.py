"""The private names with which `claim_*` sees the end of the application's block."""

import sys
from functools import partial
from typing import Any
from weakref import ref

from sqlalchemy import Connection, Transaction, TwoPhaseTransaction

from .sqlalchemy_internals import require_names

_get_frame = sys._getframe  # pyright: ignore[reportPrivateUsage]
# Sessions and connections share this method.
_EXIT = Transaction.__exit__.__code__
_require = partial(require_names, library="SQLAlchemy", purpose="hold a transaction")
_require(_EXIT, "_trans_subject", "_transaction_is_closed", "commit", "rollback")
_require(_EXIT, "_transaction_is_active", "type_", "value")
_require(Connection, "_transaction")


def is_in_with_statement(transaction: Any) -> bool:
    """Return whether the end of a `with` statement will end a session's transaction."""
    return getattr(transaction, "_trans_subject", None) is not None


def intercept_end(transaction: Any, watcher: Any) -> None:
    """Let `watcher` see how a session's transaction ends. See begin_block.py.

    `with session.begin():` has no event for its end, and silently skips its commit
    after a rollback. Only the caller's frame shows that the statement is ending.
    """
    reference = ref(transaction)  # A cycle would keep the session's objects in memory.

    def commit(**options: object) -> None:
        current: Any = reference()
        is_end = _get_frame(1).f_code is _EXIT
        is_early = not is_end and is_in_with_statement(current)
        watcher.commit(
            current, partial(current.__class__.commit, current, **options), is_early
        )

    def rollback(**options: object) -> None:
        current: Any = reference()
        caller = _get_frame(1)
        current.__class__.rollback(current, **options)
        if caller.f_code is _EXIT and caller.f_locals["type_"] is not None:
            watcher.after_error(caller.f_locals["value"])

    def is_closed() -> bool:
        current: Any = reference()
        caller = _get_frame(1)
        was_closed = bool(current.__class__._transaction_is_closed(current))
        if caller.f_code is not _EXIT:
            return was_closed
        if not was_closed:
            current.close()
        if caller.f_locals["type_"] is None:
            watcher.after_skipped_commit(getattr(current, "_rollback_exception", None))
        watcher.after_error(caller.f_locals["value"])
        return True

    transaction.__dict__.update(
        commit=commit, rollback=rollback, _transaction_is_closed=is_closed
    )


def reopen(transaction: Any) -> bool:
    """Make a connection's rolled-back transaction commit. Return whether it will."""
    connection = transaction.connection
    # A second rollback of a two-phase transaction would fail.
    if connection.get_transaction() or isinstance(transaction, TwoPhaseTransaction):
        return False
    reattach(transaction)
    return True


def reattach(transaction: Any) -> None:
    """Make an ended transaction the active one of its connection again."""
    transaction.connection._transaction = transaction
    transaction.is_active = True
