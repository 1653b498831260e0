"""Notices when a service looks for an `info` entry that only the request's session has.

An entry that the service never reads is harmless. So is one that it creates again with
the same value, and a queue or cache that it starts empty and fills by itself.
"""

from collections import deque
from collections.abc import Iterator
from typing import Any

from sqlalchemy.orm import Session

COLLECTIONS = (list, set, deque, dict)


class WatchedInfo(dict[Any, Any]):
    """The `info` of a service's session. `lacking` has the request's other entries."""

    def __init__(self, session: Session, lacking: dict[Any, Any]) -> None:
        super().__init__(session.info)
        self.lacking = lacking
        self._session = session
        self.missed: list[Any] = []
        self.read_keys: set[Any] = set()
        # A collection that stays empty may stand for the request's list of tenants.
        self._unfilled: dict[Any, object] = {}

    def missed_keys(self, *, is_final: bool) -> list[Any]:
        """Return the keys for which the service has not got the request's value."""
        self._unfilled = {key: own for key, own in self._unfilled.items() if not own}
        return [*self.missed, *(self._unfilled if is_final else ())]

    def __contains__(self, key: object) -> bool:
        self.read_keys.add(key)
        if self.lacking.get(key) is not None:
            self._note_read(key, None)
        return super().__contains__(key)

    def __getitem__(self, key: Any) -> Any:
        self._note_read(key, None)
        return super().__getitem__(key)

    def __setitem__(self, key: Any, value: Any) -> None:
        super().__setitem__(key, value)
        wanted = self.lacking.pop(key, None)
        if key not in self.missed:
            return  # The application has chosen this value for the service.
        if is_same(value, wanted):
            self.missed.remove(key)
        elif _is_collection(wanted) and _is_collection(value) and not value:
            self.missed.remove(key)
            self._unfilled[key] = value

    def __iter__(self) -> Iterator[Any]:
        """Count this as a read of each single value. dict() and ** then call keys()."""
        self.read_keys.update(super().keys())
        for key, value in list(self.lacking.items()):
            if value is not None and not _is_collection(value):
                self._note_read(key, None)
        return super().__iter__()

    def keys(self) -> Any:
        """Return the service's own keys."""
        iter(self)
        return super().keys()

    def items(self) -> Any:
        """Return the service's own entries."""
        iter(self)
        return super().items()

    def copy(self) -> dict[Any, Any]:
        """Return a plain copy of those entries."""
        return dict(self)

    def get(self, key: Any, default: Any = None) -> Any:
        """Return an entry, or `default`."""
        self._note_read(key, default)
        return super().get(key, default)

    def setdefault(self, key: Any, default: Any = None) -> Any:
        """Return an entry, after storing `default` if there is none."""
        self._note_read(key, default)
        if not super().__contains__(key):
            self[key] = default
        return super().__getitem__(key)

    def update(self, *args: Any, **entries: Any) -> None:
        """Store several entries."""
        for key, value in dict(*args, **entries).items():
            self[key] = value

    def pop(self, key: Any, *default: Any) -> Any:
        """Remove an entry. This is how a listener takes one transaction's notes."""
        self.missed_keys(is_final=False)
        if self._session.is_active and not _is_collection(self.lacking.get(key)):
            self._note_read(key, default[0] if default else None)
        return super().pop(key, *default)

    def _note_read(self, key: Any, default: object) -> None:
        self.read_keys.add(key)
        self.missed_keys(is_final=False)  # The reader may be about to empty a queue.
        if key not in self.lacking or key in self.missed:
            return
        wanted = self.lacking[key]
        # A commit or rollback listener sends no statement, and drains its own queue.
        is_drain = not self._session.is_active and _is_queue(wanted)
        if not (is_drain or is_same(super().get(key, default), wanted)):
            self.missed.append(key)


def own_entries(session: Any) -> dict[Any, Any]:
    """Return a session's `info` for the inbox's own use, which is not a read."""
    return dict(dict[Any, Any].items(session.info))


def is_same(first: object, second: object) -> bool:
    """Compare two values, whose `==` may build an SQL expression."""
    return first is second or (
        type(first) is type(second) and (first == second) is True
    )


def _is_queue(value: object) -> bool:
    return isinstance(value, list | set | deque)


def _is_collection(value: object) -> bool:
    return isinstance(value, COLLECTIONS)
