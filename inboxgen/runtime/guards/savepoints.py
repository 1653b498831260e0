"""Guards a delivery that runs in a savepoint of a test's transaction."""

from typing import Any

from sqlalchemy import Connection, event
from sqlalchemy.orm import Session

from ..definition import InboxDefinition
from . import AtomicityError
from .guard import COMMIT_BY_HANDLER, GUARD_KEY, TRANSACTION_ENDED, Guard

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

    def __init__(self, session: Session, inbox: InboxDefinition) -> None:
        super().__init__(inbox, session, session.connection())
        self._savepoint = self.connection.get_nested_transaction()
        event.listen(session, "before_commit", self._before_commit)
        event.listen(session, "after_commit", self._after_commit)
        for name in _SAVEPOINT_ENDS:
            event.listen(self.connection, name, self._end_inner_savepoints)

    def close(self) -> None:
        """Stop monitoring the test's connection."""
        super().close()
        for name in _SAVEPOINT_ENDS:
            if event.contains(self.connection, name, self._end_inner_savepoints):
                event.remove(self.connection, name, self._end_inner_savepoints)

    def check(self) -> None:
        """Raise AtomicityError unless the savepoint is still intact."""
        super().check()
        if not (self._savepoint and self._savepoint.is_active):
            raise AtomicityError(TRANSACTION_ENDED)

    def _before_commit(self, session: Session) -> None:
        if not self.may_commit and not session.in_nested_transaction():
            self.reject(COMMIT_BY_HANDLER)

    def _after_commit(self, _session: Session) -> None:
        self.committed = self.may_commit

    def _end_inner_savepoints(
        self, connection: Connection, name: str, _: object
    ) -> None:
        """End the savepoints inside ours first, as the end of a transaction would."""
        if self.connection_info.get(GUARD_KEY) is not self:
            return  # a nested delivery has the connection, and ends its own savepoints
        if name in self.unfinished_at_savepoint:  # this is an inner one
            return
        while (
            inner := connection.get_nested_transaction()
        ) and inner is not self._savepoint:
            if self.unfinished:
                inner.rollback()
            else:
                inner.commit()
