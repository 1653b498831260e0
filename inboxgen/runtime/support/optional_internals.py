"""SQLAlchemy's private names that only the extras and the runtime use."""

from functools import partial
from typing import Any

from sqlalchemy import Connection, Engine, NestedTransaction

from ..core.sqlalchemy_internals import require_connection_names, require_names

_require = partial(require_names, library="SQLAlchemy", purpose="hold a transaction")


def discard_connections(engine: Engine) -> None:
    """Make the pool replace each of its present connections at its next checkout."""
    # SQLAlchemy calls this private method after a disconnect. dispose() is only the
    # fallback: it abandons the connections that are in use, and would do so again for
    # each failed delivery, until the server has none left.
    if invalidate := getattr(engine.pool, "_invalidate", None):
        invalidate(None)
    else:
        engine.dispose(close=False)


def query_class_of(session: object) -> type[Any]:
    """Return the `query_cls` that a session was created with."""
    found: type[Any] = vars(session).get("_query_cls", object)
    return found


def unwrap_listener(listener: Any) -> object:
    """Return what was registered, if SQLAlchemy has wrapped it, as for `once=True`."""
    is_wrapper = str(getattr(listener, "__module__", "")).startswith("sqlalchemy.")
    code = getattr(listener, "__code__", None)
    names: tuple[str, ...] = code.co_freevars if is_wrapper and code else ()
    if "fn" not in names:
        return listener
    return unwrap_listener(listener.__closure__[names.index("fn")].cell_contents)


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
