"""Finds the rollbacks on a connection that its session does not know about."""

from sqlalchemy import Connection, event

from ..claims.sql_text import parse_savepoint
from ..support.dialects import dialect_name
from .callback import Callback
from .savepoints import Savepoints

_COMMIT_EVENTS = ("commit", "prepare_twophase")


class ConnectionWatch:
    """Drops callbacks when a savepoint from Core or from plain SQL is rolled back."""

    def __init__(
        self, connection: Connection, callbacks: list[Callback], *, is_guarded: bool
    ) -> None:
        self._connection = connection
        self._callbacks = callbacks
        self._is_guarded = is_guarded
        self._savepoints = Savepoints()
        self.has_sent_commit = False
        event.listen(connection, "after_cursor_execute", self._executed, named=True)
        for name in _COMMIT_EVENTS:
            event.listen(connection, name, self._before_commit)

    def close(self) -> None:
        """Remove the listeners from the connection."""
        event.remove(self._connection, "after_cursor_execute", self._executed)
        for name in _COMMIT_EVENTS:
            event.remove(self._connection, name, self._before_commit)

    def _executed(self, statement: str, **_: object) -> None:
        if savepoint := parse_savepoint(statement):
            self._savepoints.apply(savepoint, self._callbacks)

    def _before_commit(self, connection: Connection, *_xid: object) -> None:
        # PostgreSQL answers the COMMIT of a failed transaction with a silent rollback.
        # Any other statement raises. A delivery's guard has a check of its own.
        if dialect_name(connection.dialect) == "postgresql" and not self._is_guarded:
            try:
                connection.exec_driver_sql("SELECT 1").close()
            except BaseException:
                connection.invalidate()  # SQLAlchemy would not send a ROLLBACK now
                raise
        self.has_sent_commit = True
