"""Uses the application's sessions on another engine or connection."""

from collections.abc import AsyncGenerator, Callable
from contextlib import asynccontextmanager
from typing import TypeVar

from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine, AsyncSession

from ..consume.transactions_async import Transaction, TransactionSource, new_transaction
from ..inbox.definition import InboxDefinition
from ..sessions.factories_async import (
    FactoryWrapper,
    as_current,
    call_factory,
    open_session,
    rebind,
    unscoped,
)

_S = TypeVar("_S", bound=AsyncSession)


class Rebound(TransactionSource[_S], FactoryWrapper):
    """A factory of the application's sessions on another engine or connection."""

    def __init__(
        self,
        inbox: InboxDefinition,
        sessions: Callable[[], _S],
        bind: AsyncEngine | AsyncConnection,
    ) -> None:
        self.inbox = inbox
        self.sessions: Callable[[], _S] = sessions
        self.bind = bind

    def __call__(self) -> _S:
        """Return a new session with the application's class, options and listeners."""
        session = call_factory(unscoped(self.sessions))
        rebind(session, self.bind)
        return session

    @asynccontextmanager
    async def transaction(
        self, inbox: InboxDefinition
    ) -> AsyncGenerator[Transaction[_S], None]:
        """Begin a guarded transaction, to which the scoped session refers."""
        async with (
            new_transaction(inbox, self) as begun,
            as_current(self.sessions, begun[0]),
        ):
            yield begun

    @asynccontextmanager
    async def begin(self) -> AsyncGenerator[AsyncSession, None]:
        """Open a session that commits at the end, like `async_sessionmaker.begin()`."""
        async with (
            open_session(self.inbox, self) as session,
            as_current(self.sessions, session),
            session.begin(),
        ):
            yield session
