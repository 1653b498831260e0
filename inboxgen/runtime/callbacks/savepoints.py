"""Drops callbacks when a savepoint from Core or from plain SQL is rolled back."""

from functools import cached_property
from typing import TYPE_CHECKING

from ..claims.sql_text import SavepointStatement

if TYPE_CHECKING:  # the generator imports this module, and does not need the ORM
    from .callback import Callback


class Savepoints:
    """The open savepoints of one connection, since the first registration."""

    def __init__(self) -> None:
        # The name of each savepoint, and the number of callbacks that precede it.
        self._open: list[tuple[str, int]] = []

    def apply(self, statement: SavepointStatement, callbacks: list["Callback"]) -> None:
        """Record a successful statement, and remove the callbacks that it undid."""
        action, name = statement
        if action == "release":
            self._end(name)
            return
        if action == "rollback":
            del callbacks[self._end(name) :]
        if name:  # a savepoint also remains after a rollback to it
            self._open.append((name, len(callbacks)))

    def _end(self, name: str) -> int:
        """Forget a savepoint and those inside it. Count the callbacks before it."""
        while self._open:
            innermost, earlier_callbacks = self._open.pop()
            if innermost == name:
                return earlier_callbacks
        return 0  # it was set before the first registration


class DeliveryCallbacks(list["Callback"]):
    """The callbacks of a delivery, whose guard reports the savepoint statements."""

    @cached_property
    def savepoints(self) -> Savepoints:
        """The savepoints of the delivery's connection."""
        return Savepoints()
