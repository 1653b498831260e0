# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Uses the application's sessions on another engine or connection."""

from collections.abc import Callable, Generator
from contextlib import contextmanager
from typing import TypeVar

from sqlalchemy import Connection, Engine
from sqlalchemy.orm import Session

from ..consume.transactions_sync import Transaction, TransactionSource, new_transaction
from ..inbox.definition import InboxDefinition
from ..sessions.factories_sync import (
    FactoryWrapper,
    as_current,
    call_factory,
    open_session,
    rebind,
    unscoped,
)

_S = TypeVar("_S", bound=Session)


class Rebound(TransactionSource[_S], FactoryWrapper):
    """A factory of the application's sessions on another engine or connection."""

    def __init__(
        self,
        inbox: InboxDefinition,
        sessions: Callable[[], _S],
        bind: Engine | Connection,
    ) -> None:
        self.inbox = inbox
        self.sessions: Callable[[], _S] = sessions
        self.bind = bind

    def __call__(self) -> _S:
        """Return a new session with the application's class, options and listeners."""
        session = call_factory(unscoped(self.sessions))
        rebind(session, self.bind)
        return session

    @contextmanager
    def transaction(
        self, inbox: InboxDefinition
    ) -> Generator[Transaction[_S], None, None]:
        """Begin a guarded transaction, to which the scoped session refers."""
        with (
            new_transaction(inbox, self) as begun,
            as_current(self.sessions, begun[0]),
        ):
            yield begun

    @contextmanager
    def begin(self) -> Generator[Session, None, None]:
        """Open a session that commits at the end, like `sessionmaker.begin()`."""
        with (
            open_session(self.inbox, self) as session,
            as_current(self.sessions, session),
            session.begin(),
        ):
            yield session
