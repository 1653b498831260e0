"""What every inbox needs of SQLAlchemy beyond its documented interfaces.

The import fails if a name is missing that a guarantee depends on.
"""

import sys
from collections.abc import Callable, Collection, Iterable, Iterator
from functools import partial
from itertools import chain
from typing import Any
from weakref import ref

from sqlalchemy import Connection, Engine, Transaction, TwoPhaseTransaction, event

from .private_names import require_names

_get_frame = sys._getframe  # pyright: ignore[reportPrivateUsage]
# Sessions and connections share this method.
_EXIT = Transaction.__exit__.__code__
_require = partial(require_names, library="SQLAlchemy", purpose="hold a transaction")
_require(_EXIT, "_trans_subject", "_transaction_is_closed", "commit", "rollback")
_require(_EXIT, "type_", "value")
_require(Connection, "_transaction")


def discard_connections(engine: Engine) -> None:
    """Make the pool replace each of its present connections at its next checkout."""
    # SQLAlchemy calls this private method after a disconnect. dispose() is only the
    # fallback: it abandons the connections that are in use, and would do so again for
    # each failed delivery, until the server has none left.
    if invalidate := getattr(engine.pool, "_invalidate", None):
        invalidate(None)
    else:
        engine.dispose(close=False)


def has_binds(session: object) -> bool:
    """Return whether a session has `binds`. This only improves an error message."""
    # The attribute is private in SQLAlchemy 2.0.
    return any(vars(session).get(name) for name in ("binds", "_Session__binds"))


def listen_first(dialect: Any, name: str, listener: Callable[..., bool]) -> None:
    """Precede a dialect's other listeners. For its events, `insert=True` is ignored."""
    event.listen(dialect, name, listener)
    collection = getattr(dialect.dispatch, name)
    _require(collection, "parent_listeners")
    collection.parent_listeners = _Preceded(listener, collection.parent_listeners)


class _Preceded:
    """One listener, and then those of the dialect's class, which can still change."""

    def __init__(self, first: object, rest: Collection[object]) -> None:
        self._first = (first,)
        self._rest = rest

    def __iter__(self) -> Iterator[object]:
        return chain(self._first, self._rest)

    def __len__(self) -> int:
        return 1 + len(self._rest)


def listeners_of(dialect: Any, name: str) -> Iterable[Callable[..., object]]:
    """Return a dialect's listeners for one event."""
    listeners: Iterable[Callable[..., object]] = getattr(dialect.dispatch, name)
    return listeners


def intercept_pooled(pooled: Any, hold: Any) -> None:
    """Pass a pooled connection's commit and rollback to `hold`, until it is returned.

    SQLAlchemy's dialects call these methods after all listeners have run. If they
    stopped doing so, a delivery or a block would report that its COMMIT was skipped.
    """
    pooled.__dict__.update(
        commit=hold.commit,
        rollback=hold.rollback,
        invalidate=partial(_invalidate, ref(pooled), hold),
    )


def stop_intercepting(pooled: Any) -> None:
    """Undo `intercept_pooled`."""
    for name in ("commit", "rollback", "invalidate"):
        pooled.__dict__.pop(name, None)


def _invalidate(pooled: Any, hold: Any, *args: object, **options: object) -> None:
    hold.before_invalidation()
    pooled().__class__.invalidate(pooled(), *args, **options)


def is_in_with_statement(transaction: Any) -> bool:
    """Return whether the end of a `with` statement will end a session's transaction."""
    return getattr(transaction, "_trans_subject", None) is not None


def intercept_end(transaction: Any, watcher: Any) -> None:
    """Let `watcher` see how a session's transaction ends. See claims/blocks.py.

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
    connection._transaction = transaction
    transaction.is_active = True
    return True
