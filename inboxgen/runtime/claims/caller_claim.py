"""Implements `claim_*`, which runs inside the application's own transaction."""

import sys
from collections.abc import Collection
from contextvars import ContextVar
from typing import Any, cast
from weakref import WeakKeyDictionary, ref

from sqlalchemy import Connection, event
from sqlalchemy.orm import Session, SessionTransaction

from .begin_block import watch_session
from .block_internals import is_in_with_statement, reopen
from .claim import BEFORE_CLAIM, connection_of, insert_marker
from .errors import AtomicityError
from .event_loop import claim_without_freezing
from .hold import Hold, hold_on
from .hold_statements import CAUGHT_ERROR
from .inbox import Inbox, Key
from .savepoint_block import watch_savepoints

# On a session: a variable for each open `deduplicate_*` block, of any inbox. It is
# true inside its block, and in the tasks that the block starts.
OPEN_BLOCKS = "inboxgen_open_blocks"
# The keys that each session's transaction has claimed, by consumer.
_claimed = WeakKeyDictionary[SessionTransaction, dict[str, set[Key]]]()
# The holds of the sessions whose transaction no `with` statement will end.
_without_block = WeakKeyDictionary[SessionTransaction, ref[Hold]]()


def claim(session: Session, inbox: Inbox, consumer: str, key: Key) -> bool:
    """Return whether the message is new. If it is, its transaction is now held."""
    inbox.check_key(key)
    hold = start_claims(inbox, session)
    is_new = insert_claim(inbox, session, hold, consumer, key)
    if is_new:
        record_claims(inbox, session, hold, consumer, {key})
    elif key in claimed_keys(session, consumer):
        marker = inbox.values(consumer, key)
        raise AtomicityError(
            f"{marker} was already claimed in this transaction, and its writes may be "
            "incomplete. Roll back before a retry. For a list with copies, use one "
            "claim_*_batch block (`batch: whole` adds it)."
        )
    return is_new


def insert_claim(
    inbox: Inbox, session: Session, hold: Hold, consumer: str, key: Key
) -> bool:
    """Insert the marker, and return whether it is new."""
    with hold.work():
        return claim_without_freezing(
            hold.connection,
            inbox.table,
            inbox.values(consumer, key),
            lambda: insert_marker(inbox, session, hold, consumer, key),
        )


def start_claims(inbox: Inbox, session: Session) -> Hold:
    """Check the session and its connection, and return the transaction's hold."""
    reject_foreign_block(session)
    hold = hold_on(inbox, _connect(inbox, session))
    hold.keep_until_commit()
    watch_session(_root(session), hold, has_marker=False)
    mark_changed_for_zope(session)
    return hold


def _connect(inbox: Inbox, session: Session) -> Connection:
    """Return the connection, unless the transaction is lost or lacks its tenant."""
    connection = connection_of(inbox, session)  # A listener may select the tenant.
    attributes = vars(_root(session))
    if check := attributes.get(BEFORE_CLAIM):
        check()
        del attributes[BEFORE_CLAIM]  # It would not see the statements under a hold.
    return connection


def record_claims(
    inbox: Inbox, session: Session, hold: Hold, consumer: str, keys: set[Key]
) -> None:
    """Let the session's transaction commit only at the end of these messages' work."""
    root = _root(session)
    is_first = root not in _claimed
    _claimed.setdefault(root, {}).setdefault(consumer, set()).update(keys)
    hold.note_new_markers()
    watch_session(root, hold, has_marker=True)
    if session.in_nested_transaction():
        watch_savepoints(session, hold, has_earlier_work=not is_first)
    if not isinstance(inbox.bind_of(session), Connection):
        hold.commit_with(root, ends_work=False)
    if is_first and not is_in_with_statement(root):
        _without_block[root] = ref(hold)  # The transaction's watcher keeps it.
        event.listen(session, "after_soft_rollback", _after_rollback)


def claimed_keys(session: Session, consumer: str) -> Collection[Key]:
    """Return the keys that the session's transaction has claimed for a consumer."""
    return _claimed.get(_root(session), {}).get(consumer, ())


def reject_foreign_block(session: Session) -> None:
    """Raise if another task's block could undo our writes, but not our marker."""
    open_blocks: list[ContextVar[bool]] | None = vars(session).get(OPEN_BLOCKS)
    if open_blocks and not open_blocks[-1].get():
        raise AtomicityError(
            "another task or thread has an open block on this session. Give each one "
            "its own session.",
            misconfigured=True,
        )


def _root(session: Session) -> SessionTransaction:
    return cast("SessionTransaction", session.get_transaction())


def _after_rollback(_session: Session, ended: SessionTransaction) -> None:
    """Keep a connection from silently skipping its commit after a caught flush error.

    The failed flush has rolled the connection back. Until the session is rolled back
    too, the connection's transaction is open again, so that its commit raises.
    """
    reference = _without_block.get(ended.parent or ended)
    hold = reference() if reference else None
    if hold is None or ended.nested:
        return
    if ended.parent is not None:
        if reopen(hold.transaction):
            hold.set_mistake(CAUGHT_ERROR)
    elif hold.mistake == CAUGHT_ERROR and hold.transaction.is_active:
        hold.transaction.rollback()


def mark_changed_for_zope(session: Session) -> None:
    """Make zope.sqlalchemy commit the session. It notices only the ORM's writes."""
    if zope := sys.modules.get("zope.sqlalchemy"):
        dispatch: Any = session.dispatch
        for listener in dispatch.after_flush:
            events: Any = getattr(listener, "__self__", None)
            if isinstance(events, zope.ZopeTransactionEvents):
                events.mark_changed(session)
