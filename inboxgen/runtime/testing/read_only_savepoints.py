"""Keeps a delivery in a test from being undone by a session that has only read.

A route's session that reads before `consume_*` has a savepoint around the delivery's.
It rolls back to that savepoint when it closes. Setting the savepoint again after the
delivery keeps the effect and the marker, as a real COMMIT would.
"""

import re
from typing import Any

from sqlalchemy import Connection, event
from sqlalchemy.orm import Session
from sqlalchemy.sql.expression import (
    ReleaseSavepointClause,
    RollbackToSavepointClause,
    SavepointClause,
)

from ..claims.database import COMMENTS

_SELECT = re.compile(rf"(?i){COMMENTS}SELECT\b")


class ReadOnlySavepoints:
    """Tracks the sessions' savepoints on a connection that have no writes to undo."""

    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self.names: list[str] = []
        # What `names` becomes if the savepoint that was just set is a session's.
        self._candidates: list[str] = []
        event.listen(Session, "after_begin", self._after_begin, named=True)
        event.listen(connection, "after_cursor_execute", self._executed, named=True)

    def close(self) -> None:
        """Remove the listeners."""
        event.remove(Session, "after_begin", self._after_begin)
        event.remove(self._connection, "after_cursor_execute", self._executed)

    def set_again(self, connection: Connection, names: list[str]) -> None:
        """Move savepoints to this point. A rollback goes to the newest of a name."""
        for name in names:
            connection.dialect.do_savepoint(connection, name)

    def _after_begin(
        self, session: Session, connection: Connection, **_: object
    ) -> None:
        sets_savepoints = session.join_transaction_mode.endswith("_savepoint")
        if connection is self._connection and sets_savepoints and self._candidates:
            self.names = self._candidates

    def _executed(self, statement: str, context: Any, **_: object) -> None:
        clause = getattr(context, "invoked_statement", None)
        name: str = getattr(clause, "ident", "")
        self._candidates = []
        if isinstance(clause, SavepointClause):
            # A fixture's own savepoint must stay, so that it undoes the whole test.
            self._candidates = [*self.names, name]
            self.names = []
        elif isinstance(clause, ReleaseSavepointClause | RollbackToSavepointClause):
            # An unknown savepoint is older than all of these, so it ends them too.
            index = self.names.index(name) if name in self.names else 0
            del self.names[index:]
        elif not (getattr(clause, "is_select", False) or _SELECT.match(statement)):
            self.names.clear()
