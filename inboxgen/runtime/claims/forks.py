"""Keeps a forked process away from the connections that its parent has opened.

Workers that shared a connection would commit and roll back each other's markers. The
invariant: a child sends nothing on an inherited connection, not even to close it. Its
pools open new ones, and a session that was open during the fork raises until it is
closed.

This covers every pool of the process, because an inbox sees its engine only at the
first claim. The first copy of this module tracks the connections for all inboxes.
"""

import atexit
import os
import sys
from collections.abc import Callable
from contextlib import suppress
from functools import wraps
from pathlib import Path
from threading import RLock
from typing import Any, NoReturn
from weakref import WeakSet

from sqlalchemy import Connection, Pool, event, exc
from sqlalchemy.pool import ConnectionPoolEntry

from .shared_state import HOLD
from .sqlalchemy_internals import borrower_of, instances_of

INHERITED = (
    "the session's connection was opened before this process was forked, and belongs "
    "to the parent. Close your sessions and connections after the last query at import."
)
_WATCHER = "inboxgen_forks"  # An attribute of `Pool`, which all copies see.
_abandoned_connections: list[object] = []


def watch_forks() -> None:
    """Start to track this process's connections, unless another inbox already does."""
    if hasattr(os, "register_at_fork") and not hasattr(Pool, _WATCHER):
        setattr(Pool, _WATCHER, watcher := _Watcher())
        os.register_at_fork(after_in_child=watcher.abandon_inherited_connections)


def is_inherited(connection: Connection) -> bool:
    """Return whether a connection was taken from its pool before a fork."""
    watcher = getattr(Pool, _WATCHER, None)
    return watcher is not None and bool(watcher.is_inherited(connection))


def may_be_inherited(sqlite_file: str) -> bool:
    """Return whether this SQLite file may have been open at a fork.

    Attached files count.
    """
    watcher = getattr(Pool, _WATCHER, None)
    if not (watcher and watcher.has_inherited_sqlite):
        return False
    inherited = watcher.inherited_files
    with suppress(OSError):
        status = Path(sqlite_file).stat()
        if inherited and not any(os.path.samestat(status, item) for item in inherited):
            return False
    return True


class _InheritedConnection:
    """Takes the place of an inherited connection that a session still has."""

    def _do_nothing(self, *_: object) -> None:
        """Let the session close. Its transaction belongs to the parent."""

    close = rollback = terminate = _do_nothing

    def __getattr__(self, name: str) -> NoReturn:
        raise exc.DisconnectionError(INHERITED)


class _Watcher:
    """The entries of all pools, and the process that has opened their connections."""

    def __init__(self) -> None:
        self.has_inherited_sqlite = False
        self.inherited_files: list[os.stat_result] = []  # Empty if they are unknown.
        self._process = os.getpid()
        self._entries: WeakSet[Any] = WeakSet()
        self._borrowers: list[Any] = []  # The pooled connections in use at the fork.
        # One lock for each process id. With a single lock, a child could inherit it
        # while a thread of the parent holds it.
        self._locks: dict[int, RLock] = {}

        event.listen(Pool, "connect", self._track)
        for entry in instances_of(*ConnectionPoolEntry.__subclasses__()):
            self._track(getattr(entry, "dbapi_connection", None), entry)

        # uWSGI forks without running Python's fork hooks, and the application can
        # replace uWSGI's own hook. The process id is therefore also checked at each
        # checkout, and at exit.
        if "uwsgi" in sys.modules:
            self._precede_hook(sys.modules["uwsgi"])
        atexit.register(self.abandon_inherited_connections)
        # Wrap Pool.connect, because a `checkout` listener would run too late: by then,
        # `pool_pre_ping` or `pool_recycle` has used the inherited connection.
        pools: Any = Pool
        pools.connect = self._with_fork_check(Pool.connect)

    def is_inherited(self, connection: Connection) -> bool:
        """Return whether a connection was taken from its pool before a fork."""
        self.abandon_inherited_connections()
        return isinstance(connection.connection.dbapi_connection, _InheritedConnection)

    def abandon_inherited_connections(self) -> None:
        """Take every connection out of its pool and session, once after each fork."""
        if (process := os.getpid()) == self._process:
            return
        with self._locks.setdefault(process, RLock()):
            if process != self._process:
                for entry in list(self._entries):
                    self._abandon_connection(entry)
                if self.has_inherited_sqlite:
                    self.inherited_files = _open_files()
                self._process = process

    def _track(self, dbapi_connection: object, entry: object) -> None:
        if not _is_private_database(dbapi_connection):
            self._entries.add(entry)

    def _precede_hook(self, uwsgi: Any) -> None:
        earlier = getattr(uwsgi, "post_fork_hook", lambda: None)

        def after_fork() -> None:
            self.abandon_inherited_connections()
            earlier()

        uwsgi.post_fork_hook = after_fork

    def _with_fork_check(self, connect: Callable[[Pool], Any]) -> Callable[..., Any]:
        @wraps(connect)
        def checked_connect(pool: Pool) -> Any:
            self.abandon_inherited_connections()
            # Sessions that were open at the fork may never close, so free their slots
            # in the pool. detach() waits for a lock of the pool, so it is called here
            # and not in the fork hook, which runs in every child.
            while self._borrowers:
                with suppress(IndexError):  # Another thread has taken the last one.
                    self._borrowers.pop().detach()
            return connect(pool)

        return checked_connect

    def _abandon_connection(self, entry: Any) -> None:
        if entry.dbapi_connection is None:
            return
        self.has_inherited_sqlite |= _comes_from("sqlite", entry.dbapi_connection)
        _keep_forever(entry.dbapi_connection)
        entry.dbapi_connection = None  # Its next checkout connects.
        if (pooled := borrower_of(entry)) is not None:
            pooled.dbapi_connection = _InheritedConnection()
            self._borrowers.append(pooled)
        reference = entry.info.pop(HOLD, None)
        if hold := reference and reference():  # A handler has forked.
            hold.set_mistake(INHERITED)
            hold.end(keeps_transaction=True)


def _is_private_database(dbapi_connection: Any) -> bool:
    """Detect an in-memory SQLite database, which a child must keep using.

    The fork gives the child its own copy, and a new connection would be empty.
    """
    if not _comes_from("sqlite3", dbapi_connection):
        return False  # That includes aiosqlite, whose thread does not survive a fork.
    try:
        _, _, file = dbapi_connection.execute("PRAGMA database_list").fetchall()[0]
    except Exception:
        # sqlite3 rejects a connection that belongs to another thread, as those in
        # SQLAlchemy's pool for `:memory:` do.
        return True
    return not file


def _open_files() -> list[os.stat_result]:
    """Return the status of every file that this process has open.

    A child must not query an inherited connection to learn which files it uses.
    """
    files: list[os.stat_result] = []
    with suppress(OSError):
        for path in Path("/dev/fd").iterdir():
            if (descriptor := int(path.name)) > 2:  # FreeBSD lists only 0, 1 and 2.
                # The descriptor that listed /dev/fd is closed by now.
                with suppress(OSError):
                    files.append(os.fstat(descriptor))
    return files


def _comes_from(driver: str, dbapi_connection: object) -> bool:
    classes = dbapi_connection.__class__.__mro__
    return any(driver in item.__module__ for item in classes)


def _keep_forever(dbapi_connection: object) -> None:
    """Keep a connection from being freed, even at exit.

    Some drivers would then end the server's session, which the parent still uses.
    """
    _abandoned_connections.append(dbapi_connection)
    # CPython frees the list at exit, so also leak a reference to the connection.
    with suppress(ImportError, AttributeError):
        import ctypes

        ctypes.pythonapi.Py_IncRef(ctypes.py_object(dbapi_connection))
