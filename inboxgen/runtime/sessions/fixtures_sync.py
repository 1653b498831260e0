# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Finds the sessions of a test's rollback fixture, without importing a delivery."""

from abc import ABC, abstractmethod
from collections.abc import Callable
from typing import Any, TypeVar

from sqlalchemy import Connection

from ..inbox.definition import InboxDefinition
from .factories_sync import Factory

_T = TypeVar("_T")

# While `testing.simulate_commits` is active, what wraps each of an inbox's factories.
# A context variable would not reach the thread of a test client.
TEST_SOURCES: dict[InboxDefinition, Callable[[Any], Any]] = {}


class FixtureSessions(ABC):
    """A session factory whose transactions are savepoints in a test's transaction."""

    @abstractmethod
    def run_own_work(self, sessions: Factory, work: Callable[[Connection], _T]) -> _T:
        """Run the inbox's own work in a savepoint. `sessions` are the caller's."""


def fixture_of(inbox: InboxDefinition, sessions: object) -> FixtureSessions | None:
    """Return what keeps the work on `sessions` inside a test's transaction, if any."""
    if inbox in TEST_SOURCES:
        sessions = TEST_SOURCES[inbox](sessions)
    return sessions if isinstance(sessions, FixtureSessions) else None
