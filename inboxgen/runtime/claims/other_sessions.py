"""Find the writes that a handler leaves uncommitted outside the delivery's session.

The marker would commit without them, so the message would be lost. Only writes by the
handler's own thread or task count. The writes of a session that the handler has closed
are not detected, because that is how a program discards them on purpose. Nor are
writes through a procedure, a raw or autocommit connection, or a connection that the
sessions share.

If deliveries are nested and the writes are in the outer one's transaction, the outer
delivery fails too. It would otherwise commit them without their marker, and the
redelivery would repeat them.
"""

import asyncio
import re
from contextlib import suppress
from contextvars import ContextVar
from functools import cache
from threading import get_ident
from typing import Any, NoReturn, Self
from weakref import WeakKeyDictionary, ref

from sqlalchemy import Connection, Engine, Transaction, event
from sqlalchemy.orm import Session, SessionTransaction, SessionTransactionOrigin
from sqlalchemy.orm.attributes import instance_state

from .database import cached_by_sql
from .errors import AtomicityError
from .hold import Hold, hold_of
from .inbox import Inbox
from .sqlalchemy_internals import instances_of, is_committed_by, open_connections

_UNCOMMITTED_WRITES = (
    "the handler left uncommitted writes in another session or connection, which do "
    "not commit with the marker. Write through the handler's `session`. If the other "
    "one is your scoped session, {}. For a write that may be repeated, commit it "
    "before the handler returns."
)
_NESTED_WRITES = (
    "the handler of a nested delivery wrote through the outer delivery's session, "
    "which does not commit with its marker. Write through each handler's own `session`."
)

_COMMENT_OR_QUOTED = re.compile(r"""(?s)--[^\n]*|/\*.*?(?:\*/|\Z)|'[^']*'|"[^"]*["]""")
_WRITE = re.compile(
    r"\s*(WITH\b.*[()]\s*)?(INSERT|UPDATE|DELETE|MERGE|REPLACE)\s+[^\s(]",
    re.IGNORECASE | re.DOTALL,
)

# A session's unflushed changes. Each key contains the id() of the objects involved. Its
# value refers to those objects, so that Python cannot reuse their ids.
_Changes = dict[tuple[object, ...], object]
# The ids of a thread and of its asyncio task. Without a running event loop, both are
# the thread's id.
_ThreadAndTask = tuple[int, int]

# The `OtherSessions` of the running handler. The reference is weak because an exception
# from a signal handler, such as a task's time limit, can skip __exit__. The object
# would then stay active, and keep every later session alive.
_watch: ContextVar[ref["OtherSessions"] | None] = ContextVar("watch", default=None)
# The open transactions and where they began. SQLAlchemy has no session event for a
# changed or deleted object, so these sessions are compared before and after a handler.
_open_transactions: ContextVar[
    tuple[tuple[_ThreadAndTask, ref[SessionTransaction]], ...]
] = ContextVar("begun", default=())
# The messages whose handlers left writes in a transaction. A retry of such a message
# must fail too, but its handler may assign the same values again, which a comparison of
# the session's changes would not detect.
_messages_with_writes: WeakKeyDictionary[SessionTransaction, set[object]] = (
    WeakKeyDictionary()
)


@cache
def watch_sessions() -> None:
    """Start to watch every session and engine of the process."""
    event.listen(Session, "after_transaction_create", _after_transaction_create)
    event.listen(Session, "before_attach", _before_attach)
    # With `before_cursor_execute`, SQLAlchemy would look for each of its connection
    # events at every statement of the process, which costs several times as much.
    for name in ("do_execute", "do_executemany", "do_execute_no_params"):
        event.listen(Engine, name, _before_statement)
    # Include the transactions that are already open. If an endpoint imports the package
    # lazily, its own session has begun before these listeners existed.
    for transaction in instances_of(SessionTransaction):
        # Another thread may still be creating it.
        if getattr(transaction, "is_active", False) and transaction.parent is None:
            _remember(transaction)


class OtherSessions:
    """A context manager that watches every session except the delivery's own.

    For an async handler, only code in its task counts. For a sync handler, its whole
    thread counts, including any event loop that it starts. `own` is the delivery's
    session and hold, or None for a handler with `effect: external`.
    """

    advice = "pass it to consume_*"

    def __init__(
        self,
        inbox: Inbox,
        own: tuple[Session, Hold] | None,
        *messages: object,
        is_async: bool,
    ) -> None:
        self.inbox = inbox
        self.own: Session | None = own[0] if own else None
        self.hold: Hold | None = own[1] if own else None
        # The consumer and key of each message that the handler is processing.
        self.messages: set[object] = set(messages)
        self.is_async = is_async
        self.thread_and_task = _current_thread_and_task()
        self.earlier_changes: dict[Session, _Changes] = {}
        self.begun_by_handler: list[Session] = []
        self.written: set[Transaction] = set()
        self.flushed: set[SessionTransaction] = set()
        # A query can autoflush changes that were made before the handler ran.
        self.flush_of_earlier_changes: SessionTransaction | None = None

    def __enter__(self) -> Self:
        for thread_and_task, reference in _open_transactions.get():
            transaction = reference()
            if self.owns(thread_and_task) and transaction and transaction.is_active:
                self.include(transaction.session)
        self._token = _watch.set(ref(self))
        return self

    def __exit__(self, *_: object) -> None:
        _watch.reset(self._token)
        if not self.have_uncommitted_writes():
            return
        # An external effect never commits together with its marker, so its writes are
        # no reason to fail an enclosing delivery.
        if self.own is not None:
            self._fail_enclosing_deliveries()
        for session in self.earlier_changes:
            transaction = session.get_transaction()
            if transaction and (
                transaction in self.flushed or self._has_changed(session)
            ):
                _messages_with_writes.setdefault(transaction, set()).update(
                    self.messages
                )

    def owns(self, thread_and_task: _ThreadAndTask) -> bool:
        """Return whether code in this thread and task belongs to the handler."""
        if self.is_async:
            return thread_and_task == self.thread_and_task
        return thread_and_task[0] == self.thread_and_task[0]

    def include(self, session: Session) -> None:
        """Watch `session`, apart from the changes that it already has."""
        if session is not self.own and session not in self.earlier_changes:
            self.earlier_changes[session] = _unflushed_changes(session)

    def have_uncommitted_writes(self) -> bool:
        """Return whether any of the handler's writes still waits for a commit."""
        if any(map(self._has_writes, self.earlier_changes)):
            return True
        return bool(self.written) and any(item.is_active for item in self.written)

    def note_write(self, connection: Connection, transaction: Transaction) -> None:
        """Record the handler's write on another connection, unless it autocommits."""
        if not _autocommits(self.inbox, connection):
            self.written.add(transaction)

    def reject(self, _own: Session) -> NoReturn:
        """Roll back the sessions that the handler began, and raise AtomicityError.

        Otherwise their writes would remain, and a retry would repeat them.
        """
        for session in self.begun_by_handler:
            session.rollback()
        raise AtomicityError(_UNCOMMITTED_WRITES.format(self.advice))

    def _fail_enclosing_deliveries(self) -> None:
        """Mark each other hold, of any inbox, whose transaction has those writes."""
        connections = [item.connection for item in self.written if item.is_active]
        for session in filter(self._has_writes, self.earlier_changes):
            connections += [entry[0] for entry in open_connections(session).values()]
        for connection in connections:
            is_open = not (connection.closed or connection.invalidated)
            hold = hold_of(connection) if is_open else None
            if hold and hold is not self.hold:
                hold.set_mistake(hold.mistake or _NESTED_WRITES)

    def _has_writes(self, session: Session) -> bool:
        """Return whether this attempt or an earlier one left changes in `session`."""
        has_earlier_writes = bool(self.messages & _messages_with_writes_in(session))
        return has_earlier_writes or self._has_changed(session)

    def _has_changed(self, session: Session) -> bool:
        """Return whether `session` has unflushed changes that the handler made."""
        earlier = self.earlier_changes[session]
        return bool(_unflushed_changes(session).keys() - earlier.keys())


def _current_thread_and_task() -> _ThreadAndTask:
    """Identify the running thread and task.

    A context variable cannot do that, because a child task inherits its value.
    """
    thread = get_ident()
    try:
        loop = asyncio.get_running_loop()
    except RuntimeError:  # sync code
        return thread, thread
    return thread, id(asyncio.current_task(loop))


def current_watch() -> OtherSessions | None:
    """Return the watch on the handler that this thread or task is running."""
    reference = _watch.get()
    if reference is None:
        return None
    watch = reference()
    return watch if watch and watch.owns(_current_thread_and_task()) else None


def _messages_with_writes_in(session: Session) -> set[object]:
    """Return the messages whose handlers left writes in the open transaction."""
    transaction = session.get_transaction()
    return _messages_with_writes.get(transaction, set()) if transaction else set()


def _unflushed_changes(session: Session) -> _Changes:
    changes: _Changes = {}
    for instance in session.new:
        changes[id(instance), "new"] = instance
    for instance in session.deleted:
        changes[id(instance), "deleted"] = instance
    for instance in (*session.new, *session.dirty):
        state: Any = instance_state(instance)
        # Compare only columns and relationships. Other attributes, such as a composite,
        # build a new value each time, which would look like a change.
        for stored in (*state.mapper.column_attrs, *state.mapper.relationships):
            added, _, deleted = state.attrs[stored.key].history
            for value in (*added, *deleted):
                changes[id(instance), stored.key, id(value)] = (instance, value)
    return changes


def _before_statement(_cursor: object, sql: str, *arguments: Any) -> None:
    """Look for a handler's first write in a transaction on another connection."""
    reference = _watch.get()
    watch = None if reference is None else reference()
    context = arguments[-1]
    if watch is None or not context:
        return
    connection: Connection = context.root_connection
    if watch.hold and connection is watch.hold.connection:
        return
    transaction = connection.get_transaction()
    flush = watch.flush_of_earlier_changes
    if not transaction or transaction in watch.written or (flush and flush.is_active):
        return
    if not (_is_write(sql) and watch.owns(_current_thread_and_task())):
        return
    if watch.own and is_committed_by(watch.own, connection):
        return  # session_connections.py has the rules for its other engines.
    # With StaticPool, another Connection can be in the marker's transaction.
    if watch.hold is None or hold_of(connection) is not watch.hold:
        watch.note_write(connection, transaction)


@cached_by_sql
def _is_write(sql: str) -> bool:
    return bool(_WRITE.match(_COMMENT_OR_QUOTED.sub(" ", sql)))


def _autocommits(inbox: Inbox, connection: Connection) -> bool:
    """Return whether a connection to any database commits each statement."""
    dialect: Any = connection.dialect
    dbapi_connection = connection.connection.dbapi_connection
    if driver := inbox.drivers.get(dialect.driver):
        return bool(driver.autocommits(dbapi_connection))
    # Older versions of SQLAlchemy and some dialects do not have this method.
    with suppress(AttributeError, NotImplementedError):
        return bool(dialect.detect_autocommit_setting(dbapi_connection))
    return connection.get_execution_options().get("isolation_level") == "AUTOCOMMIT"


def _after_transaction_create(
    session: Session, transaction: SessionTransaction
) -> None:
    if transaction.parent is None:
        _remember(transaction)
    watch = current_watch()
    if watch is None or session is watch.own:
        return
    if transaction.parent is None:
        watch.earlier_changes[session] = {}
        watch.begun_by_handler.append(session)
    elif transaction.origin is SessionTransactionOrigin.SUBTRANSACTION:  # a flush
        earlier = watch.earlier_changes.get(session)
        if earlier and _unflushed_changes(session).keys() == earlier.keys():
            watch.flush_of_earlier_changes = transaction
        elif outermost := session.get_transaction():
            watch.flushed.add(outermost)


def _remember(transaction: SessionTransaction) -> None:
    """Add to the open transactions, and forget those that have ended."""
    begun = [(_current_thread_and_task(), ref(transaction))]
    for thread_and_task, reference in _open_transactions.get():
        earlier = reference()
        if earlier and earlier.is_active:
            begun.append((thread_and_task, reference))
    _open_transactions.set(tuple(begun))


def _before_attach(session: Session, instance: object) -> None:
    """Watch a session that the handler adds to, wherever its transaction began."""
    if watch := current_watch():
        watch.include(session)
