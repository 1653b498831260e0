"""Restarts a request's first transaction if its connection is closed or read-only.

Databases and proxies close idle connections, which a pool notices only on their next
use. A broker would redeliver the message, but a webhook's provider may not.
"""

from collections.abc import Awaitable, Callable, Generator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from typing import Any, TypeVar, TypeVarTuple

from sqlalchemy.exc import SQLAlchemyError
from sqlalchemy.ext.asyncio import AsyncSession
from sqlalchemy.orm import Session

from ..claims.classifier import Fault
from ..inbox.definition import InboxDefinition
from ..sessions.factories_async import Factory, open_session
from ..support.error_causes import is_disconnect, is_read_only
from ..support.text import describe

_T = TypeVar("_T")
_Arguments = TypeVarTuple("_Arguments")


@dataclass
class _FirstTransaction:
    has_begun: bool = False
    may_restart: bool = True


_first: ContextVar[_FirstTransaction | None] = ContextVar("first", default=None)


@contextmanager
def allowing_restart() -> Generator[None, None, None]:
    """Let the block's first transaction restart once."""
    token = _first.set(_FirstTransaction())
    try:
        yield
    finally:
        _first.reset(token)


def forbid_restart() -> None:
    """Record that a handler or a commit follows, which a rollback may not undo."""
    if first := _first.get():
        first.may_restart = False


async def run_restartable(
    inbox: InboxDefinition,
    sessions: AsyncSession | Factory,
    run: Callable[[*_Arguments], Awaitable[_T]],
    *arguments: *_Arguments,
) -> _T:
    """Call `run`, which opens its own session, and again if a restart is allowed."""
    first = _first.get()
    if first and not first.has_begun and not isinstance(sessions, AsyncSession):
        first.has_begun = True
        try:
            return await run(*arguments)
        except Exception as error:
            if not (first.may_restart and await _recover(inbox, sessions, error)):
                raise
            inbox.log.info("restarting after a disconnect: %s", describe(error))
    return await run(*arguments)


async def _recover(inbox: InboxDefinition, sessions: Factory, error: Exception) -> bool:
    """Return whether a new connection may help. If so, the next one is new."""
    if is_disconnect(error):
        return True  # SQLAlchemy has invalidated the whole pool
    if is_read_only(inbox.classifier, error):
        return True  # the transaction has discarded the pool's connections
    is_unavailable = inbox.classifier.diagnose(error) is Fault.UNAVAILABLE
    if isinstance(error, SQLAlchemyError) or not is_unavailable:
        return False
    # SQLAlchemy does not examine the driver's errors while it sets an isolation level,
    # which on MySQL is a connection's first statement.
    async with open_session(inbox, sessions) as session:
        return await session.run_sync(_replace_stale_pool, inbox, error)


def _replace_stale_pool(
    session: Session, inbox: InboxDefinition, driver_error: Any
) -> bool:
    engine = inbox.bind_of(session).engine
    if not engine.dialect.is_disconnect(driver_error, None, None):
        return False
    engine.dispose()
    return True
