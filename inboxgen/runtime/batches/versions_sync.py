# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Combines `batch: each` with `ignore_older`."""

from collections.abc import Callable
from typing import Any, TypeVar

from sqlalchemy.orm import Session

from ..ignore_older.handling_sync import IfNewer
from ..ignore_older.rules import NewVersion
from ..ignore_older.table import VersionTable
from . import PROCESSED
from .handling_sync import EachMessage
from .progress import Outcomes

_S = TypeVar("_S", bound=Session)
_M = TypeVar("_M")


class EachNewerMessage(EachMessage[_S, _M, Any]):
    """Calls the handler for each message that is newer than its entity."""

    def __init__(
        self,
        handler: Callable[[_S, _M], object],
        table: VersionTable,
        version_of: Callable[[_M], NewVersion],
    ) -> None:
        super().__init__(handler)
        self._table = table
        self._version_of = version_of
        self._checks: dict[int, IfNewer[_S, _M]] = {}

    def call(self, index: int, session: _S, message: _M) -> object:
        """Record the version, and call the handler unless the message is outdated."""
        newer = IfNewer(self._handler, self._table, self._version_of(message))
        self._checks[index] = newer
        return newer.handle(session, message)

    def reports(self, indexes: list[int]) -> Outcomes:
        """Distinguish the outdated deliveries from the processed ones."""
        return {index: self._checks[index].adjust(PROCESSED) for index in indexes}
