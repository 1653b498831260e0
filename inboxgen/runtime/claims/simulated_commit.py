"""Holds a delivery that runs in a savepoint of a test's transaction."""

from contextlib import ExitStack

from sqlalchemy import Connection, event
from sqlalchemy.orm import Session

from .errors import AtomicityError
from .hold import hold_of, hold_on
from .hold_statements import ENDED
from .inbox import Inbox


class SimulatedCommit:
    """Applies the rules of a COMMIT to the RELEASE that takes its place."""

    def __init__(self, inbox: Inbox, session: Session, connection: Connection) -> None:
        self._begins_hold = hold_of(connection) is None
        self.hold = hold = hold_on(inbox, connection)
        self.may_commit = self.is_committed = False
        self._savepoint = connection.get_nested_transaction()
        self._earlier_mistake = hold.mistake
        self._cleanup = ExitStack()
        self._cleanup.enter_context(hold.work(ends_hold=self._begins_hold))
        self._cleanup.callback(self._forget_mistake)
        for name, listener in (
            ("before_commit", self._before_commit),
            ("after_commit", self._after_commit),
        ):
            event.listen(session, name, listener)
            self._cleanup.callback(event.remove, session, name, listener)

    def check(self) -> None:
        """Raise AtomicityError unless the savepoint is still intact."""
        self.hold.check()
        if not (self._savepoint and self._savepoint.is_active):
            raise AtomicityError(ENDED)

    def close(self) -> None:
        """Leave the test's transaction as it was, once the savepoint has ended."""
        self._cleanup.close()

    def _forget_mistake(self) -> None:
        if self.hold.transaction.is_active and not self._ends_hold():
            self.hold.set_mistake(self._earlier_mistake)

    def _before_commit(self, session: Session) -> None:
        if not self.may_commit:
            if session.in_nested_transaction():
                return
            self.hold.reject(self.hold.inbox.early_commit)
        session.flush()
        self.check()
        # A failed RELEASE would leave the test's transaction unusable.
        if self._ends_hold():
            self.hold.release()

    def _ends_hold(self) -> bool:
        """Return False if an enclosing delivery, or a `claim_*`, needs the hold too."""
        return self._begins_hold and self.hold.is_temporary

    def _after_commit(self, _session: Session) -> None:
        self.is_committed = self.may_commit
