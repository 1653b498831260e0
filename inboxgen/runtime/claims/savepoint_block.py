"""Watches each `with session.begin_nested():` that encloses a claim.

The invariant: if such a statement ends normally, its markers and their work are still
in the transaction, unless the work has rolled back just that savepoint. SQLAlchemy
would also end it normally after a caught flush error, or the session's rollback.
"""

from collections.abc import Callable
from weakref import ref

from sqlalchemy.orm import Session, SessionTransaction

from .begin_block import WATCHER, mark_lost
from .block_internals import (
    begin_unchecked,
    intercept_end,
    is_in_with_statement,
    reopen,
)
from .hold import Hold
from .hold_statements import ENDED


def watch_savepoints(session: Session, hold: Hold, *, has_earlier_work: bool) -> None:
    """Watch the session's open savepoints, each of which can undo a claim.

    `has_earlier_work` if the end of the transaction would lose more than this claim.
    """
    savepoint = session.get_nested_transaction()
    while savepoint and savepoint.parent:
        if is_in_with_statement(savepoint) and WATCHER not in vars(savepoint):
            watcher = _SavepointWatcher(session, hold, has_earlier_work)
            vars(savepoint)[WATCHER] = watcher
            intercept_end(savepoint, watcher)
        savepoint = savepoint.parent


def forbid_early_release(savepoint: SessionTransaction) -> None:
    """Let only the end of its statement commit a watched savepoint."""
    vars(savepoint)[WATCHER].may_release_early = False


class _SavepointWatcher:
    """Sees the end of one statement. Until then, the hold refuses every commit."""

    def __init__(self, session: Session, hold: Hold, has_earlier_work: bool) -> None:
        self.may_release_early = True
        self._session = ref(session)
        self._root = ref(session.get_transaction())
        self._hold = hold
        self._work = hold.work()
        self._has_earlier_work = has_earlier_work
        self._is_released = False

    def commit(
        self,
        _savepoint: SessionTransaction,
        commit: Callable[[], None],
        *,
        is_early: bool,
        is_by_session: bool,
    ) -> None:
        """Refuse a commit while a rollback to the savepoint can still recover."""
        if is_early and (is_by_session or not self.may_release_early):
            self._hold.fail(self._hold.inbox.early_commit)
        self._hold.check()
        commit()
        self._is_released = True
        if not is_early:
            self._work.close()

    def after_skipped_commit(self, flush_error: BaseException | None) -> None:
        """Fail the statement, unless the work has ended just this savepoint itself."""
        has_transaction = self._end()
        if flush_error:
            raise flush_error
        if not has_transaction:
            raise self._hold.error(ENDED)

    def after_error(self, error: BaseException | None) -> None:
        """Let the rest of the transaction commit, if it is still intact."""
        if self._is_released:  # It is too late to undo the claim of the failed work.
            self._hold.set_mistake(self._hold.inbox.early_commit)
        elif self._hold.failure:  # A commit may have escaped, and ended the savepoint.
            self._hold.fail_work(self._hold.failure, since=None)
        self._end()
        if error is not None and (explained := self._hold.explain(error)):
            raise explained

    def _end(self) -> bool:
        """Close the work, and return whether the session still has its transaction.

        A loop could catch the statement's error, commit an empty transaction, and then
        acknowledge the earlier messages. That commit must raise instead.
        """
        session, root = self._session(), self._root()
        with self._work:
            if self._has_earlier_work:
                self._keep_connection_from_committing()
            if session is None or (root and root is session.get_transaction()):
                return True
            # The end of a `with` statement on the transaction raises by itself.
            if self._has_earlier_work and not is_in_with_statement(root):
                mark_lost(begin_unchecked(session))
            return False

    def _keep_connection_from_committing(self) -> None:
        """Reopen an ended transaction, so that the hold refuses its owner's commit."""
        transaction, connection = self._hold.transaction, self._hold.connection
        if not transaction.is_active and not connection.closed:
            connection.rollback()
            reopen(transaction)
