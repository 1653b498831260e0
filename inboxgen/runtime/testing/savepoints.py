"""Guards a delivery that runs in a savepoint of a test's transaction."""

from typing import Any

from sqlalchemy import Connection, event
from sqlalchemy.orm import Session

from ..claims.request_session import GivenSession
from ..claims.simulated_commit import SimulatedCommit
from ..guards.guard import Guard
from ..inbox.definition import InboxDefinition

_SAVEPOINT_ENDS = ("release_savepoint", "rollback_savepoint")


def ensure_transaction(connection: Connection) -> None:
    """Begin a transaction if there is none. Otherwise the delivery would commit."""
    if not connection.in_transaction():
        connection.begin()
    driver: Any = connection.connection.driver_connection
    if connection.dialect.name == "sqlite" and not driver.in_transaction:
        connection.exec_driver_sql("BEGIN")  # sqlite3 sends none before a SAVEPOINT


class SavepointGuard(Guard):
    """Applies the rules for a delivery's transaction to its savepoint."""

    can_nest = True  # its commit only releases the savepoint

    def __init__(
        self,
        session: Session,
        inbox: InboxDefinition,
        given: GivenSession | None = None,
    ) -> None:
        connection = given.connect(session) if given else session.connection()
        self._commit = SimulatedCommit(inbox, session, connection)
        try:
            super().__init__(inbox, session, connection, given)
        except BaseException:
            self._commit.close()
            raise
        self._savepoint = connection.get_nested_transaction()
        self._start = self.hold.savepoints.now
        for name in _SAVEPOINT_ENDS:
            event.listen(self.connection, name, self._end_inner_savepoints)

    @property
    def committed(self) -> bool:
        """Whether the session has released the savepoint."""
        return self._commit.is_committed

    def allow_commit(self) -> None:
        """Let the session release the savepoint. A real COMMIT stays forbidden."""
        self._commit.may_commit = True

    def close(self) -> None:
        """Stop monitoring the test's connection."""
        super().close()
        self._commit.close()
        for name in _SAVEPOINT_ENDS:
            if event.contains(self.connection, name, self._end_inner_savepoints):
                event.remove(self.connection, name, self._end_inner_savepoints)

    def check(self) -> None:
        """Raise AtomicityError unless the savepoint is still intact."""
        super().check()
        self._commit.check()

    def _end_inner_savepoints(
        self, connection: Connection, name: str, _: object
    ) -> None:
        """End the savepoints inside ours first, as the end of a transaction would."""
        if self.hold.deliveries[-1:] != [self]:
            return  # a nested delivery has the connection, and ends its own savepoints
        if self.hold.savepoints.time_of(name) > self._start:  # this is an inner one
            return
        while (
            inner := connection.get_nested_transaction()
        ) and inner is not self._savepoint:
            if self.hold.failure or self.hold.mistake:
                inner.rollback()
            else:
                inner.commit()
