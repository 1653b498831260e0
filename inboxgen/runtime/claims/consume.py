"""The steps of a standalone `consume_*`, which begins and commits by itself."""

from typing import Any

from sqlalchemy.orm import Session, SessionTransaction

from .claim import SIMULATED_OPTION, SKIPPED_COMMIT, connection_of, insert_marker
from .errors import AtomicityError
from .hold import Hold, hold_on
from .hold_statements import ENDED
from .inbox import Inbox, Key
from .other_sessions import OtherSessions
from .request_session import GivenSession, is_in_foreign_transaction
from .session_connections import watch_connections


class Delivery:
    """One message in a `with` statement on a session's transaction."""

    def __init__(self, inbox: Inbox, session: Session, *, is_given: bool) -> None:
        """Raise unless the delivery may commit `session`.

        `is_given` is true for the application's own session, and false for a new one
        from a factory.
        """
        self._given_session = given = GivenSession(inbox, session) if is_given else None
        self._inbox = inbox
        self._session = session
        self._hold: Hold | None = None
        self._root: SessionTransaction | None = None
        self._simulation: Any = None
        self._is_new = False
        if not given and session.in_transaction():
            raise _misconfigured(
                "the factory's session is already in a transaction. To use the "
                "request's own session, pass the session itself."
            )
        if session.twophase:
            raise _misconfigured("twophase=True is not supported")
        bind = inbox.bind_of(session)
        self._simulation_class = bind.get_execution_options().get(SIMULATED_OPTION)
        if self._simulation_class:
            if not given:
                session.join_transaction_mode = "create_savepoint"
        elif is_in_foreign_transaction(session, bind):
            raise _misconfigured(
                "the session is already in a transaction. Run the earlier statements "
                "through the session instead of its connection. Under a test's "
                "rollback fixture, use "
                f"testing.simulate_commits{inbox.needs('simulate_commits')}."
            )

    def enter(self, session: Session) -> None:
        """Enter the transaction of the application's session, as `with` would."""
        assert self._given_session
        is_simulated = bool(self._simulation_class)
        self._root = self._given_session.begin(session, is_simulated).__enter__()

    def exit(self, _session: Session, error: BaseException | None) -> None:
        """Leave the transaction of `enter`, and commit it unless there is an error."""
        assert self._root
        if error is not None and not self._session.is_active:
            # After a failed flush, __exit__ only closes the transaction. Objects that
            # the handler has added since then would stay in the session, whose next
            # commit would store them without the marker.
            self._session.rollback()
        self._root.__exit__(error and type(error), error, error and error.__traceback__)

    def connect(self, session: Session) -> Hold:
        """Connect, and return a hold that lets only the session itself commit."""
        given = self._given_session
        connection = (
            given.connect(session) if given else connection_of(self._inbox, session)
        )
        if self._simulation_class:
            self._simulation = self._simulation_class(self._inbox, session, connection)
        self._root = session.get_transaction()
        self._hold = hold_on(self._inbox, connection)
        self._hold.commit_with(self._root, ends_work=True)
        return self._hold

    def claim(self, session: Session, consumer: str, key: Key) -> bool:
        """Insert the marker, and return whether the message is new."""
        assert self._hold
        self._is_new = insert_marker(self._inbox, session, self._hold, consumer, key)
        watch_connections(session, self._hold, has_marker=self._is_new)
        return self._is_new

    def other_sessions(self, *message: object, is_async: bool) -> OtherSessions:
        """Return a context manager that detects the handler's writes elsewhere."""
        assert self._hold
        own = (self._session, self._hold)
        return OtherSessions(self._inbox, own, message, is_async=is_async)

    def allow_commit(self) -> None:
        """Let the block commit, now that the handler has returned."""
        assert self._hold and self._root
        self._hold.check()
        # A new marker always takes the hold. If the hold is no longer taken, a rollback
        # to an earlier savepoint has removed the marker.
        if not self._root.is_active or (self._is_new and not self._hold.is_taken):
            raise AtomicityError(ENDED)
        if self._simulation:
            self._simulation.may_commit = True

    def explain(self, error: BaseException) -> None:
        """Raise the hold's clearer error instead of `error`, if it has one."""
        if self._hold and (explained := self._hold.explain(error)):
            raise explained

    def confirm_commit(self) -> None:
        """Raise if the session's transaction has ended without a COMMIT."""
        result = self._simulation or self._hold
        must_commit = self._is_new or self._given_session
        if must_commit and not (result and result.is_committed):
            raise AtomicityError(SKIPPED_COMMIT)
        if self._given_session:
            self._given_session.note_commit()

    def stop_simulating(self) -> None:
        """Stop watching a test's transaction."""
        if self._simulation:
            self._simulation.close()


def _misconfigured(reason: str) -> AtomicityError:
    return AtomicityError(reason, misconfigured=True)
