"""The rules for the connections of a session in which a claim has run.

The invariant: while a new marker is uncommitted, the session sends a write only on a
connection that has a claim. A session with one engine gets no listener.
"""

from collections.abc import Mapping
from functools import partial
from typing import Any, cast
from weakref import ref

from sqlalchemy import Connection, Engine, event
from sqlalchemy.orm import Session, SessionTransaction

from .hold import Hold, hold_of
from .sql_text import may_write
from .sqlalchemy_internals import (
    after_each_connection,
    before_connection_options,
    open_connections,
    require_connection_names,
)

require_connection_names()

# An attribute of a second connection, which all inboxes of a process share.
_HELD_ELSEWHERE = "inboxgen_held_elsewhere"
# The execution options that only say how to send a statement or to fetch its rows. They
# can select no tenant, and no transaction needs them from its start.
STATEMENT_OPTIONS = {
    "compiled_cache",
    "driver_column_names",
    "insertmanyvalues_page_size",
    "logging_token",
    "max_row_buffer",
    "no_parameters",
    "preserve_rowcount",
    "skip_user_error_events",  # MySQL's reflection leaves it on the connection.
    "stream_results",
    "yield_per",
}


def watch_connections(session: Session, hold: Hold, *, has_marker: bool) -> None:
    """Apply the rules for as long as the hold and the session's transaction last."""
    before_connection_options(session, _check_options)
    # A two-phase session commits all of its connections together, so it needs no check.
    if has_marker and not session.twophase:
        root = cast("SessionTransaction", session.get_transaction())
        watch = partial(_allow_only_reads, ref(root), ref(hold))
        after_each_connection(root, watch)
        for connection, *_ in open_connections(session).values():
            watch(connection)


def _check_options(
    session: Session, bind: Engine | Connection, options: Mapping[str, object]
) -> bool:
    """Return whether to pass the options of `session.connection()` to SQLAlchemy.

    SQLAlchemy ignores them once the connection is open, as it is after a claim. This
    applies the STATEMENT_OPTIONS itself, and raises if any other would be lost.
    """
    connection, *_ = open_connections(session).get(bind, [None])
    hold = connection and hold_of(connection)
    if not hold:
        return True
    later: Any = {name: options[name] for name in STATEMENT_OPTIONS & options.keys()}
    in_effect = _options_in_effect(hold.connection.execution_options(**later))
    if ignored := [name for name in options if in_effect.get(name) != options[name]]:
        hold.reject(
            f"session.connection() cannot set {', '.join(ignored)} after the claim, "
            "which has opened the connection. Set the options on the session's engine, "
            "as in sessionmaker(engine.execution_options(...))."
        )
    return False


def _allow_only_reads(
    root: ref[SessionTransaction], held: ref[Hold], connection: Connection
) -> None:
    hold = held()
    if hold is None or connection is hold.connection:
        return
    if _HELD_ELSEWHERE not in vars(connection):
        event.listen(connection, "before_cursor_execute", _before_statement)
    vars(connection)[_HELD_ELSEWHERE] = (root, held)


def _before_statement(connection: Connection, _cursor: Any, sql: str, *_: Any) -> None:
    root, hold = (reference() for reference in vars(connection)[_HELD_ELSEWHERE])
    # A connection that the application owns can outlast the session's transaction.
    if not (root and hold and root.session.get_transaction() is root):
        return
    has_marker = hold.is_current() and hold.is_taken
    # A connection with a hold of its own has another inbox's claim.
    if has_marker and may_write(sql) and not hold_of(connection):
        hold.reject(
            "the session wrote through a second engine, whose commit is separate from "
            f"the marker's: {connection.engine!r}. Bind Marker and the message's "
            "models to the same engine object. For a write that may be repeated, "
            "commit it in another session."
        )


def isolation_level(connection: Connection) -> str:
    """Return the level, such as "READ COMMITTED", without asking the server."""
    level = _options_in_effect(connection)["isolation_level"]
    return str(level).upper().replace("_", " ")


def _options_in_effect(connection: Connection) -> dict[str, Any]:
    default = {"isolation_level": connection.default_isolation_level}
    return {**default, **connection.get_execution_options()}
