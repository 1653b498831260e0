"""Passes an engine's statements to the hold on their transaction, if there is one.

The listeners are added at an engine's first claim, and stay. They run after the
application's `before_cursor_execute` listeners, and so see the SQL that is really sent.
"""

from collections.abc import Callable
from threading import Lock
from typing import Any

from sqlalchemy import Connection, Engine

from ..sqlalchemy_internals import listen_at_any_time, listen_first, listeners_of
from .hold import HOLD, hold_of

# Keys in a dialect's attributes, which the other copies of this module see too.
_IS_WATCHED = "inboxgen_is_watched"
_LOCK = "inboxgen_lock"
# An attribute of Engine: a listener that needs no statement of a held transaction.
BEFORE_HOLD = "inboxgen_before_hold"


def watch_engine(connection: Connection) -> None:
    """Add the listeners, unless an inbox has. Each engine has its own dialect."""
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
    # If a `commit` listener has raised, SQLAlchemy skips the pool's rollback.
    if hold and state.transaction_was_reset and not hold.is_current():
        hold.end()
