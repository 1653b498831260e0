"""Predict what the database holds after a scenario. A write is represented by its unique name."""

from dataclasses import dataclass, field
from typing import Any


@dataclass
class Expected:
    writes: list = field(default_factory=list)
    markers: set = field(default_factory=set)

    def violations(self, stored_writes, stored_markers):
        """Return how the database differs from this prediction."""
        differences = {
            "a committed write is lost": set(self.writes) - set(stored_writes),
            "an uncommitted write is stored": set(stored_writes) - set(self.writes),
            "a write is stored twice": len(stored_writes) > len(set(stored_writes)),
            "an acknowledged delivery has no marker": self.markers - set(stored_markers),
            "a failed delivery has a marker": set(stored_markers) - self.markers,
        }
        return {violation for violation, is_found in differences.items() if is_found}


@dataclass
class ModeledSession:
    """A real session or scoped session, and the writes that it should have."""

    real: Any
    # Where a commit moves the pending writes: `Expected.writes`, or in a service, the outer session's pending writes.
    commits_to: list
    pending: list = field(default_factory=list)
    # The same for a session that follows `remove()`, or is in a nested scope. Only a service has it:
    # anywhere else, such a session really commits.
    later_sessions_commit_to: list | None = None
    # A nested scope joins a service only when the service's own thread or task uses it. Until then, a child or helper
    # cannot be distinguished from a thread with a scope of its own, which really commits.
    is_in_new_scope: bool = False
    # The session of a delivery that does not take it from the scoped session.
    is_unscoped: bool = False
    # A standalone service on such a session has no scope, so its code must inherit the context.
    needs_context: bool = False

    def join_service(self):
        if self.later_sessions_commit_to is not None:
            self.commits_to = self.later_sessions_commit_to

    def commit(self):
        self.commits_to.extend(self.pending)
        self.pending.clear()
