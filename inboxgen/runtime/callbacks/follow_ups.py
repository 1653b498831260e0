"""Finds what a callback registers or publishes in its session and never commits."""

from typing import Self

from sqlalchemy import event
from sqlalchemy.orm import Session, SessionTransaction

from . import FOLLOW_UPS_KEY


class FollowUps:
    """Records the calls of `after_commit` and `publish` while a callback runs."""

    def __init__(self, session: Session) -> None:
        self._session = session
        # A callback that commits runs the callbacks that it has registered.
        self._enclosing: FollowUps | None = vars(session).get(FOLLOW_UPS_KEY)
        self._calls: dict[SessionTransaction | None, set[str]] = {}
        self._is_listening = False

    def __enter__(self) -> Self:
        """Begin to record."""
        vars(self._session)[FOLLOW_UPS_KEY] = self
        return self

    def __exit__(self, *_: object) -> None:
        """Stop recording."""
        vars(self._session).pop(FOLLOW_UPS_KEY, None)
        if self._enclosing:
            vars(self._session)[FOLLOW_UPS_KEY] = self._enclosing
        if self._is_listening:
            event.remove(self._session, "after_commit", self._after_commit)

    def add(self, function_name: str) -> None:
        """Record a call that takes effect only if the current transaction commits."""
        transaction = self._session.get_transaction()
        self._calls.setdefault(transaction, set()).add(function_name)
        if not self._is_listening:  # most callbacks never need this costly step
            event.listen(self._session, "after_commit", self._after_commit)
            self._is_listening = True

    def uncommitted(self) -> list[str]:
        """Return the names of the functions whose transaction has not committed."""
        return sorted({name for names in self._calls.values() for name in names})

    def _after_commit(self, session: Session) -> None:
        if not session.in_nested_transaction():
            self._calls.pop(session.get_transaction(), None)


def note_follow_up(session: Session, function_name: str) -> None:
    """Record a call, if one of the session's callbacks is running."""
    if follow_ups := vars(session).get(FOLLOW_UPS_KEY):
        follow_ups.add(function_name)
