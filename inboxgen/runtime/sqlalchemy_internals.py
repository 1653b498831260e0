"""The only module that uses SQLAlchemy's private names.

The import fails if a name is missing that every inbox depends on. A module that needs
other names calls a `require_*` function when it is imported.
"""

import sys
from collections.abc import Callable, Collection, Iterable, Iterator
from functools import partial
from itertools import chain
from typing import Any
from weakref import ref

from sqlalchemy import (
    Connection,
    Engine,
    NestedTransaction,
    Transaction,
    TwoPhaseTransaction,
    event,
    pool,
)

from .private_names import require_names

_get_frame = sys._getframe  # pyright: ignore[reportPrivateUsage]
# Sessions and connections share this method.
_EXIT = Transaction.__exit__.__code__
_require = partial(require_names, library="SQLAlchemy", purpose="hold a transaction")
_require(_EXIT, "_trans_subject", "_transaction_is_closed", "commit", "rollback")
_require(_EXIT, "_transaction_is_active", "type_", "value")
_require(Connection, "_transaction")

# The classifier looks for these functions in tracebacks.
CHECKOUT_FUNCTION, RECONNECT_FUNCTION = "_checkout", "_revalidate_connection"
_CLASSIFY = "recognize a missing connection"
_require(Connection, RECONNECT_FUNCTION, purpose=_CLASSIFY)
_require(getattr(pool, "_ConnectionFairy", pool), CHECKOUT_FUNCTION, purpose=_CLASSIFY)
_ENTRY = getattr(pool, "_ConnectionRecord", pool)
_require(_ENTRY, "fairy_ref", purpose="give a forked process its own connections")


def borrower_of(entry: Any) -> Any:
    """Return the pooled connection that has checked out a pool's entry, if any."""
    return entry.fairy_ref and entry.fairy_ref()


def discard_connections(engine: Engine) -> None:
    """Make the pool replace each of its present connections at its next checkout."""
    # SQLAlchemy calls this private method after a disconnect. dispose() is only the
    # fallback: it abandons the connections that are in use, and would do so again for
    # each failed delivery, until the server has none left.
    if invalidate := getattr(engine.pool, "_invalidate", None):
        invalidate(None)
    else:
        engine.dispose(close=False)


def binds_of(session: object) -> dict[Any, Any]:
    """Return a session's `binds`. The attribute is private in SQLAlchemy 2.0."""
    attributes = vars(session)
    return dict(attributes.get("binds") or attributes.get("_Session__binds") or {})


def query_class_of(session: object) -> type[Any]:
    """Return the `query_cls` that a session was created with."""
    found: type[Any] = vars(session).get("_query_cls", object)
    return found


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


def listeners_of(target: Any, name: str) -> Iterable[Callable[..., object]]:
    """Return a dialect's or a session's listeners for one event."""
    listeners: Iterable[Callable[..., object]] = getattr(target.dispatch, name)
    return listeners


def unwrap_listener(listener: Any) -> object:
    """Return what was registered, if SQLAlchemy has wrapped it, as for `once=True`."""
    is_wrapper = str(getattr(listener, "__module__", "")).startswith("sqlalchemy.")
    code = getattr(listener, "__code__", None)
    names: tuple[str, ...] = code.co_freevars if is_wrapper and code else ()
    if "fn" not in names:
        return listener
    return unwrap_listener(listener.__closure__[names.index("fn")].cell_contents)


def listen_at_any_time(session: Any, name: str, listener: Callable[..., None]) -> None:
    """Add a session's listener once, even while that event's listeners are running."""
    collection = getattr(session.dispatch, name)
    if listener not in collection:
        _require(collection, "listeners")
        if collection.listeners:  # A running loop must keep the deque that it has.
            collection.listeners = collection.listeners.copy()
        event.listen(session, name, listener)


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


def retire(pooled: Any) -> None:
    """Let a connection's user finish, and have the pool replace it afterwards."""
    pooled.__class__.invalidate(pooled, soft=True)  # The hold must go on.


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
    reattach(transaction)
    return True


def reattach(transaction: Any) -> None:
    """Make an ended transaction the active one of its connection again."""
    transaction.connection._transaction = transaction
    transaction.is_active = True


def require_connection_names() -> None:
    """Check the names that the next three functions use."""
    from sqlalchemy import orm

    require = partial(_require, purpose="see the connections of a session")
    require(orm.SessionTransaction, "_connections", "_connection_for_bind")
    require(orm.Session.connection.__code__, "_connection_for_bind")


def open_connections(session: Any) -> dict[Engine | Connection, tuple[Any, ...]]:
    """Return each bind's connection, its transaction, and whether to commit that."""
    root = session.get_transaction()
    return root._connections if root else {}


def after_each_connection(root: Any, callback: Callable[[Connection], None]) -> None:
    """Report each connection that a session's transaction provides from now on.

    A listener for `after_begin` would cost many times as much to add.
    """
    reference = ref(root)

    def connect(*args: object, **options: object) -> object:
        current: Any = reference()
        connection = current.__class__._connection_for_bind(current, *args, **options)
        callback(connection)
        return connection

    root._connection_for_bind = connect


def before_connection_options(session: Any, check: Callable[..., bool]) -> None:
    """Drop the options of `session.connection()`, unless `check` returns True."""
    reference = ref(session)

    def connect(bind: object, execution_options: object = None, **rest: object) -> Any:
        own: Any = reference()
        if execution_options and not check(own, bind, execution_options):
            execution_options = None
        return own.__class__._connection_for_bind(own, bind, execution_options, **rest)

    session._connection_for_bind = connect


def require_lost_work_names() -> None:
    """Check the names that the next four functions use."""
    from sqlalchemy import orm

    require = partial(_require, purpose="fail a commit whose work was lost")
    require(Connection, "_dbapi_connection")
    require(NestedTransaction, "_savepoint")
    require(orm.Session, "_transaction")
    require(orm.SessionTransaction, "_state", "_rollback_exception")
    require(orm.SessionTransaction, "_transaction_is_active", "_transaction_is_closed")
    require(orm.session.SessionTransactionState, "DEACTIVE")


def force_commit_attempt(transaction: Any) -> None:
    """Make the end of a `with` statement commit a session's inactive transaction."""
    transaction._transaction_is_active = (
        lambda: not transaction._transaction_is_closed()
    )


def reattach_as_failed(root: Any, reason: Exception) -> None:
    """Give a session its ended transaction back, in the state after a failed flush."""
    root._state = root._state.__class__.DEACTIVE
    root._rollback_exception = reason
    root.session._transaction = root


def forget_pooled(connection: Any) -> None:
    """Make a connection count as invalidated, without closing the driver's."""
    connection._dbapi_connection = None


def savepoint_name(transaction: Any) -> str:
    """Return the name that a connection's nested transaction has in SQL."""
    return str(transaction._savepoint)


def require_callback_names() -> None:
    """Check the name that the next function uses. Its public form connects."""
    from sqlalchemy.engine.default import DefaultDialect

    require_connection_names()
    purpose = "run callbacks only after a commit"
    _require(DefaultDialect(), "_on_connect_isolation_level", purpose=purpose)


def engine_isolation_level(dialect: object) -> object:
    """Return the level that was given to create_engine(), if any."""
    return getattr(dialect, "_on_connect_isolation_level", None)


def adapted_transaction(adapter: Any) -> object:
    """Return the transaction that SQLAlchemy has begun on asyncpg, if any."""
    return adapter._transaction


def require_async_cursor_names() -> None:
    """Check the names that the next function uses."""
    from sqlalchemy.connectors.asyncio import AsyncAdapt_dbapi_cursor

    purpose = "notice failed statements on SQL Server"
    _require(AsyncAdapt_dbapi_cursor, "_cursor", "_rows", purpose=purpose)


def unwrap_async_cursor(cursor: Any) -> tuple[Any, Any]:
    """Return the driver's cursor, and the buffer from which rows are fetched."""
    return cursor._cursor, cursor._rows
