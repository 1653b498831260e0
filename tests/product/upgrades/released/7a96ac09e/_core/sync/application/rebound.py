# Derived from the module of the same name in inboxgen's runtime/aio/. Do not edit.
"""Uses the application's sessions on another engine or connection."""

from collections.abc import Callable, Generator
from contextlib import contextmanager
from typing import TypeVar

from sqlalchemy import Connection, Engine
from sqlalchemy.orm import Session

from ...definition import Inbox
from ..flavor import core_connection
from ..sessions import as_scoped, open_session, unscoped
from ..transactions import Transaction, TransactionSource, new_transaction

_S = TypeVar("_S", bound=Session)


class Rebound(TransactionSource[_S]):
    """A factory of the application's sessions on another engine or connection."""

    def __init__(
        self,
        inbox: Inbox,
        sessions: Callable[[], _S],
        bind: Engine | Connection,
    ) -> None:
        self.inbox = inbox
        self.sessions = sessions
        self.bind = bind

    def __call__(self) -> _S:
        """Return a new session with the application's class, options and listeners."""
        session = unscoped(self.sessions)()
        session.bind = self.bind
        # A subclass such as Flask-SQLAlchemy's chooses an engine regardless of `bind`.
        vars(session)["get_bind"] = self._get_bind
        return session

    @contextmanager
    def transaction(self, inbox: Inbox) -> Generator[Transaction[_S]]:
        """Begin a guarded transaction, to which the scoped session refers."""
        with new_transaction(inbox, self) as begun, self.as_current(begun[0]):
            yield begun

    @contextmanager
    def begin(self) -> Generator[Session]:
        """Open a session that commits at the end, like `sessionmaker.begin()`."""
        with (
            open_session(self.inbox, self) as session,
            self.as_current(session),
            session.begin(),
        ):
            yield session

    @contextmanager
    def as_current(self, session: Session) -> Generator[None]:
        """Make the application's scoped session, if it has one, refer to `session`."""
        scoped = as_scoped(self.sessions)
        if scoped is None:
            yield
            return
        previous = scoped() if scoped.registry.has() else None
        scoped.registry.set(session)
        try:
            yield
        finally:
            if previous is None:
                scoped.registry.clear()
            else:
                scoped.registry.set(previous)

    def _get_bind(self, *_args: object, **_kwargs: object) -> object:
        if isinstance(self.bind, Connection):
            return core_connection(self.bind)
        return self.bind
