"""Gives each static member of a process its own group.instance.id.

The first keeps the configured id, and the others are `<id>.loop-2` and so on. A fenced
or rejected member reconnects, and the worker is unhealthy until a minute after the last
conflict.
"""

from collections.abc import Generator, Hashable
from contextlib import contextmanager
from threading import Lock
from time import monotonic

from ...deliveries.decisions import Unusable

_CONFLICT_SECONDS = 60  # between two conflicts, a member seems to work


class InstanceIds:
    """The ids in use. Members with the same one would fence each other.

    Kafka stores an assignment under each id. So an id stays with its subscription, and
    a member that reconnects gets the one that it has just released.
    """

    def __init__(self) -> None:
        self._lock = Lock()
        self._subscriptions: dict[tuple[str, str], Hashable] = {}  # by group and id
        self._in_use: set[tuple[str, str]] = set()
        self._conflict_ends: dict[tuple[str, str], float] = {}

    @contextmanager
    def reserve(
        self, group: str, configured: str, subscription: Hashable
    ) -> Generator[str, None, None]:
        """Yield an id. A group's first member gets the configured one."""
        with self._lock:
            name = self._first_free(group, configured, subscription)
            key = (group, name)
            self._in_use.add(key)
        try:
            yield name
        finally:
            self._in_use.remove(key)

    def record_conflict(self, group: str, name: str) -> Unusable:
        """Record that another process uses the id, and return the error to raise."""
        self._conflict_ends[group, name] = monotonic() + _CONFLICT_SECONDS
        return Unusable(
            f"another process uses the group.instance.id {name} in group {group}, "
            "or has crashed and its session has not expired. Give each process its "
            "own id, such as its host name, or remove group.instance.id"
        )

    def has_recent_conflict(self, group: str, name: str) -> bool:
        """Return whether another process may still be using the id."""
        return monotonic() < self._conflict_ends.get((group, name), 0)

    def _first_free(self, group: str, configured: str, subscription: Hashable) -> str:
        number = 1
        while True:
            name = configured if number == 1 else f"{configured}.loop-{number}"
            owner = self._subscriptions.setdefault((group, name), subscription)
            if owner == subscription and (group, name) not in self._in_use:
                return name
            number += 1
