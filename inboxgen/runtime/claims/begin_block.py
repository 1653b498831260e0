"""Makes a `with` statement commit a claim only at its end, and never skip that."""

from collections.abc import Callable
from typing import NoReturn

from sqlalchemy import exc
from sqlalchemy.orm import Session, SessionTransaction

from .block_internals import intercept_end, is_in_with_statement
from .claim import BEFORE_CLAIM, SKIPPED_COMMIT
from .errors import AtomicityError
from .hold import Hold
from .hold_statements import ENDED
from .session_connections import watch_connections

WATCHER = "inboxgen_watcher"  # An attribute that all inboxes of a process share.
_LOST = (
    "the transaction ended inside a savepoint, with the work of any earlier message. "
    "Roll back, and acknowledge none of its messages."
)


def watch_session(root: SessionTransaction, hold: Hold, *, has_marker: bool) -> None:
    """Tie a hold to the session's transaction in which a claim has run."""
    watcher: _Watcher = vars(root).get(WATCHER) or _add_watcher(root)
    if hold not in watcher.holds:
        watcher.holds.append(hold)
    watch_connections(root.session, hold, has_marker=has_marker)
    if has_marker and is_in_with_statement(root):
        watcher.has_marker = True
        hold.commit_with(root, ends_work=True)


def has_claimed(session: Session) -> bool:
    """Return whether a claim has run in the session's transaction."""
    root = session.get_transaction()
    return root is not None and WATCHER in vars(root)


def mark_lost(root: SessionTransaction) -> None:
    """Make the transaction's further claims and its commit raise."""
    watcher: _Watcher = vars(root).get(WATCHER) or _add_watcher(root)
    watcher.is_lost = True
    vars(root)[BEFORE_CLAIM] = raise_lost


def raise_lost() -> NoReturn:
    """Raise an error that is TRANSIENT, because the next message is not at fault."""
    raise exc.PendingRollbackError(_LOST)


def _add_watcher(root: SessionTransaction) -> "_Watcher":
    watcher = vars(root)[WATCHER] = _Watcher()
    intercept_end(root, watcher)
    return watcher


class _Watcher:
    """Sees the end of one session's transaction, which can span several databases."""

    def __init__(self) -> None:
        self.holds: list[Hold] = []
        self.has_marker = False  # Only then does the `with` statement have rules.
        self.is_lost = False

    def commit(
        self,
        root: SessionTransaction,
        commit: Callable[[], None],
        *,
        is_early: bool,
        is_by_session: bool,
    ) -> None:
        """Raise before any database commits, and in a session that sends no COMMIT."""
        if self.is_lost:
            raise_lost()
        if is_early and self.has_marker:
            early_commit = self.holds[0].inbox.early_commit
            self.holds[0].set_mistake(early_commit)
            root.rollback()  # So the block also fails if the work catches this error.
            raise AtomicityError(early_commit)
        current = [hold for hold in self.holds if root.is_active and hold.is_current()]
        for hold in current:
            # SQLAlchemy itself raises for a connection that was merely lost.
            if hold.mistake or not hold.connection.invalidated:
                hold.check()
        commit()
        if self.has_marker and any(hold.mistake for hold in current):
            raise AtomicityError(SKIPPED_COMMIT)  # The hold saw only a rollback.
        for hold in self.holds:
            hold.leave_end_to_application()

    def after_skipped_commit(self, flush_error: BaseException | None) -> None:
        """Fail a `with` statement that would succeed, although nothing is stored."""
        if flush_error:
            raise flush_error
        if self.is_lost:
            raise_lost()
        if self.has_marker:
            self._raise_ended()

    def after_error(self, error: BaseException | None) -> None:
        """Replace an error that does not show its cause."""
        for hold in self.holds:
            if error is not None and (explained := hold.explain(error)):
                raise explained

    def _raise_ended(self) -> NoReturn:
        ended = self.holds[0].error(self.holds[0].mistake or ENDED)
        self.after_error(ended)
        raise ended
