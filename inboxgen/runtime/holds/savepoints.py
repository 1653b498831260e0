"""Follows a transaction's savepoints, to know what a rollback to one has undone."""

from ..databases.savepoints import SavepointStatement


class Savepoints:
    """The savepoints that have been set since the hold began, and are still open."""

    def __init__(self) -> None:
        # A clock that advances with each savepoint. A rollback to a savepoint undoes
        # what happened at or after that savepoint's time.
        self.now = 0
        self._open: list[tuple[str, int]] = []

    def time_of(self, name: str) -> int:
        """Return when a savepoint was set, or 0 if it precedes the hold."""
        return next((time for other, time in reversed(self._open) if other == name), 0)

    def apply(self, statement: SavepointStatement) -> int | None:
        """Record a statement. For a rollback, return the time of its savepoint."""
        if statement.action == "set":
            self.now += 1
            self._open.append((statement.name, self.now))
            return None
        time = self.time_of(statement.name)
        is_rollback = statement.action == "rollback"
        # A savepoint remains after a rollback to it.
        first_ended = time + 1 if is_rollback else time
        while self._open and self._open[-1][1] >= first_ended:
            self._open.pop()
        return time if is_rollback else None
