# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Implements `ignore_older`: skips messages that are not newer than their entity."""

from collections.abc import Callable
from typing import Generic, TypeVar

from sqlalchemy.orm import Session

from ..inbox.outcomes import Report
from .rules import NewVersion
from .table import VersionTable

_S = TypeVar("_S", bound=Session)
_M = TypeVar("_M")
_R = TypeVar("_R")


class IfNewer(Generic[_S, _M]):
    """Wraps a handler so that it runs only for a newer version of an entity.

    The version is recorded in the same transaction as the marker and the effect.
    """

    def __init__(
        self,
        handler: Callable[[_S, _M], object],
        table: VersionTable,
        version: NewVersion,
    ) -> None:
        self._table = table
        self._version = version
        self._handler = handler
        self._is_newer = True

    def handle(self, session: _S, message: _M) -> object:
        """Record the version and call the handler, unless the message is outdated."""
        table = self._table
        connection = session.connection(bind_arguments=dict(table.inbox.bind))
        self._is_newer = table.record(connection, self._version)
        if not self._is_newer:
            return None
        return self._handler(session, message)

    def adjust(self, report: Report[_R]) -> Report[_R]:
        """Replace "processed" with "outdated" if the handler was skipped."""
        if self._is_newer or report.status != "processed":
            return report
        return Report("outdated")
