"""The steps of a standalone `consume_*`, which begins and commits by itself."""

from sqlalchemy import Connection
from sqlalchemy.orm import Session, SessionTransaction

from ..errors import AtomicityError
from ..guards.other_sessions import OtherSessions
from ..holds.hold import Hold
from ..holds.watch import ENDED
from ..inbox import Inbox, Key
from .blocks import SKIPPED_COMMIT, watch_session
from .claim import connection_of, insert_marker
from .simulated import SIMULATED_OPTION, SimulatedCommit


class Delivery:
    """One message in a new session's `begin()` block."""

    def __init__(self, inbox: Inbox, session: Session) -> None:
        """Raise unless the session can run a transaction of its own."""
        self._inbox = inbox
        self._session = session
        self._hold: Hold | None = None
        self._root: SessionTransaction | None = None
        self._simulated: SimulatedCommit | None = None
        self._is_new = False
        if session.in_transaction():
            raise _misconfigured(
                "the session is already in a transaction. Commit or roll back first."
            )
        if session.twophase:
            raise _misconfigured("twophase=True is not supported")
        bind = inbox.bind_of(session)
        self._is_simulated = bind.get_execution_options().get(SIMULATED_OPTION)
        if self._is_simulated:
            session.join_transaction_mode = "create_savepoint"
        elif isinstance(bind, Connection) and bind.in_transaction():
            raise _misconfigured(
                "the session is already in a transaction. Commit or roll back its "
                "connection first. Under a test's rollback fixture, use "
                f"testing.simulate_commits{inbox.needs('simulate_commits')}."
            )

    def claim(self, session: Session, consumer: str, key: Key) -> bool:
        """Return whether the message is new. If it is, its transaction is now held."""
        connection = connection_of(self._inbox, session)
        if self._is_simulated:
            self._simulated = SimulatedCommit(self._inbox, session, connection)
        self._hold = hold = self._inbox.hold(connection)
        self._is_new = insert_marker(self._inbox, session, hold, consumer, key)
        self._root = session.get_transaction()
        assert self._root is not None
        watch_session(self._root, hold, has_marker=self._is_new)
        return self._is_new

    def other_sessions(self, *message: object, is_async: bool) -> OtherSessions:
        """Return what watches the handler of the claimed message."""
        assert self._hold  # The claim has set it.
        own = (self._session, self._hold)
        return OtherSessions(self._inbox, own, message, is_async=is_async)

    def allow_commit(self) -> None:
        """Let the block commit, now that the handler has returned."""
        assert self._hold and self._root  # The claim has set them.
        self._hold.check()
        # A rollback to a savepoint that precedes the claim leaves the hold untaken.
        if not self._root.is_active or (self._is_new and not self._hold.is_taken):
            raise AtomicityError(ENDED)
        if self._simulated:
            self._simulated.may_commit = True

    def confirm_commit(self) -> None:
        """Raise if the session's transaction has ended without a COMMIT."""
        result = self._simulated or self._hold
        if not (result and result.is_committed):
            raise AtomicityError(SKIPPED_COMMIT)

    def close(self) -> None:
        """Stop watching a test's transaction."""
        if self._simulated:
            self._simulated.close()


def _misconfigured(reason: str) -> AtomicityError:
    return AtomicityError(reason, misconfigured=True)
