"""The private names of SQLAlchemy that every package uses.

The import fails if a name is missing that every inbox depends on. A module that needs
other names calls a `require_*` function when it is imported.
"""

import gc
from collections import deque
from collections.abc import Awaitable, Callable, Collection, Iterable, Iterator
from functools import partial
from inspect import get_annotations
from itertools import chain
from types import CodeType
from typing import Any, TypeVar
from weakref import ref

from sqlalchemy import Connection, Engine, event, pool, util

_T = TypeVar("_T")


class UnsupportedLibrary(RuntimeError):
    """An installed library lacks a private name that a guarantee depends on."""


def require_names(owner: object, *names: str, library: str, purpose: str) -> None:
    """Raise `UnsupportedLibrary` unless `owner` has every name.

    If `owner` is a code object, its code must use the names. The check is needed
    because assigning to a renamed attribute, or overriding a renamed method, raises
    nothing. Call this at startup, so that the error never counts as a message's
    failure. `purpose` completes the phrase "which the inbox needs to".
    """
    prefix = getattr(owner, "co_name", getattr(owner, "__name__", type(owner).__name__))
    missing = [f"{prefix}.{name}" for name in names if not _has_name(owner, name)]
    if missing:
        raise UnsupportedLibrary(
            f"The installed version of {library} lacks {', '.join(missing)}, which "
            f"the inbox needs to {purpose}. Install the version of {library} that "
            "last worked, or upgrade inboxgen and regenerate the package."
        )


def _has_name(owner: object, name: str) -> bool:
    if isinstance(owner, CodeType):
        return name in (*owner.co_names, *owner.co_varnames, *owner.co_consts)
    # A class's annotations name the attributes of its instances. Creating an instance
    # could connect, or call the application's listeners.
    classes = owner.__mro__ if isinstance(owner, type) else ()
    return hasattr(owner, name) or any(name in get_annotations(cls) for cls in classes)


def instances_of(*classes: type[_T]) -> list[_T]:
    """Return the live objects of exactly these classes. This scans all objects."""
    return [item for item in gc.get_referrers(*classes) if type(item) in classes]


_require = partial(require_names, library="SQLAlchemy", purpose="hold a transaction")

# The classifier looks for these functions in tracebacks.
CHECKOUT_FUNCTION, RECONNECT_FUNCTION = "_checkout", "_revalidate_connection"
_CLASSIFY = "recognize a missing connection"
_require(Connection, RECONNECT_FUNCTION, purpose=_CLASSIFY)
_require(getattr(pool, "_ConnectionFairy", pool), CHECKOUT_FUNCTION, purpose=_CLASSIFY)
_ENTRY = getattr(pool, "_ConnectionRecord", pool)
_require(_ENTRY, "fairy_ref", purpose="give a forked process its own connections")
# SQLAlchemy 2.1 has renamed this undocumented function.
_AWAIT = "await_only" if hasattr(util, "await_only") else "await_"
_require(util, _AWAIT, purpose="call an async driver")


def wait_for(awaitable: Awaitable[_T]) -> _T:
    """Return an async driver's result, in sync code that SQLAlchemy runs for it."""
    result: _T = getattr(util, _AWAIT)(awaitable)
    return result


def borrower_of(entry: Any) -> Any:
    """Return the pooled connection that has checked out a pool's entry, if any."""
    return entry.fairy_ref and entry.fairy_ref()


def binds_of(session: object) -> dict[Any, Any]:
    """Return a session's `binds`. The attribute is private in SQLAlchemy 2.0."""
    attributes = vars(session)
    return dict(attributes.get("binds") or attributes.get("_Session__binds") or {})


def listen_at_any_time(target: Any, name: str, listener: Callable[..., object]) -> None:
    """Add a listener once, even while another thread is dispatching that event."""
    collection = getattr(target.dispatch, name)
    if listener not in collection:
        _require(collection, "listeners")
        if collection.listeners:
            # Replace the deque instead of changing it, because another thread may be
            # iterating over it.
            collection.listeners = _Listeners(collection.listeners)
        event.listen(target, name, listener)


class _Listeners(deque[object]):
    """A deque that iterates over a copy, so that it can change during an iteration."""

    def __iter__(self) -> Iterator[object]:
        return iter(list(super().__iter__()))


def listen_first(dialect: Any, name: str, listener: Callable[..., bool]) -> None:
    """Add a listener that runs before the dialect's other listeners.

    SQLAlchemy ignores `insert=True` for a dialect's events.
    """
    listen_at_any_time(dialect, name, listener)
    collection = getattr(dialect.dispatch, name)
    _require(collection, "parent_listeners")
    collection.parent_listeners = _PrependedListeners(
        listener, collection.parent_listeners
    )


class _PrependedListeners:
    """Yields one listener, and then the current listeners of the dialect's class."""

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


def require_connection_names() -> None:
    """Check the names that the next four functions use."""
    from sqlalchemy import orm

    require = partial(_require, purpose="see the connections of a session")
    require(orm.SessionTransaction, "_connections", "_connection_for_bind")
    require(orm.Session, "_connection_for_bind")


def open_connections(session: Any) -> dict[Engine | Connection, tuple[Any, ...]]:
    """Return each bind's connection, its transaction, and whether to commit that."""
    root = session.get_transaction()
    return root._connections if root else {}


def is_committed_by(session: Any, connection: Connection) -> bool:
    """Return whether a session's commit will commit the connection's transaction."""
    _, transaction, commits, *_ = open_connections(session).get(connection, [None] * 3)
    return bool(commits) and transaction is connection.get_transaction()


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
