# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""The context manager of `transaction: caller`."""

from typing import Any, NoReturn

from sqlalchemy.orm import Session, scoped_session

from ..inbox.definition import InboxDefinition, Key
from ..sessions.factories_sync import AnySession, current_session
from .block import Block


class Deduplication:
    """A context manager that yields True for a new message, and False for a duplicate.

    It never commits. An exception undoes the marker and the block's writes. If the
    whole transaction is lost, the session cannot commit until it is rolled back.
    """

    _block: Block
    _scoped: scoped_session[Any] | None = None

    def __init__(
        self, inbox: InboxDefinition, session: AnySession, consumer: str, key: Key
    ) -> None:
        # A listener on a scoped session would apply to every session of its factory.
        self._session = current_session(session)
        if isinstance(session, scoped_session):
            self._scoped = session
        self._inbox = inbox
        inbox.check_key(key)
        self._consumer = consumer
        self._key = key

    def __bool__(self) -> NoReturn:
        """Reject `if deduplicate_...():`, which would treat every message as new."""
        raise TypeError("use `with deduplicate_...(session, key) as is_new:`")

    def __enter__(self) -> bool:
        return self._enter(self._session)

    def __exit__(
        self, kind: object, error: BaseException | None, traceback: object
    ) -> None:
        try:
            self._exit(self._session, error)
        finally:
            # After remove() in the block, the caller's commit would use a new session.
            if self._scoped is not None and self._scoped() is not self._session:
                self._scoped.remove()
                self._scoped.registry.set(self._session)

    def _enter(self, session: Session) -> bool:
        self._block = Block(self._inbox, session)
        return self._block.enter(self._consumer, self._key)

    def _exit(self, _session: Session, error: BaseException | None) -> None:
        self._block.exit(error)
