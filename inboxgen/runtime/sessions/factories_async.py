"""Create sessions from a factory, a scoped session or an engine."""

from collections.abc import AsyncGenerator, Callable
from contextlib import (
    AbstractAsyncContextManager,
    asynccontextmanager,
    nullcontext,
    suppress,
)
from functools import cache
from typing import Any, Generic, TypeVar, cast

from sqlalchemy import Engine, orm
from sqlalchemy.ext.asyncio import (
    AsyncEngine,
    AsyncSession,
    async_scoped_session,
    async_sessionmaker,
)

from ..claims.api_async import API_NEEDS
from ..claims.current_session_async import AnySession as AnySession
from ..claims.current_session_async import Factory as Factory
from ..claims.current_session_async import current_session as current_session
from ..claims.errors import AtomicityError
from ..inbox.definition import InboxDefinition
from .rebinding_async import rebind as rebind
from .redirection_async import redirected
from .scopes import Redirection, is_thread_local

_S = TypeVar("_S", bound=AsyncSession)
_T = TypeVar("_T")


class LazyFactory(Generic[_S]):
    """A session factory that is loaded on first use."""

    def __init__(self, load: Callable[[], Callable[[], _S]]) -> None:
        self.load = cache(load)

    def __call__(self) -> _S:
        """Return a session from the loaded factory."""
        return self.load()()


class FactoryWrapper:
    """A factory that creates its sessions with the application's `sessions`."""

    sessions: Callable[[], Any]


def sessions_for(
    inbox: InboxDefinition, engine: AsyncEngine | None
) -> async_sessionmaker[Any]:
    """Return a new factory of the inbox's class of sessions."""
    if inbox.session_class:
        return async_sessionmaker(engine, class_=inbox.session_class())
    return async_sessionmaker(engine)


def as_scoped(sessions: object) -> async_scoped_session[Any] | None:
    """Return the scoped session behind `sessions`, if there is one."""
    if issubclass(type(sessions), LazyFactory):
        sessions = cast("LazyFactory[Any]", sessions).load()
    is_scoped = issubclass(type(sessions), async_scoped_session)
    return cast("async_scoped_session[Any]", sessions) if is_scoped else None


def unscoped(sessions: Callable[[], _S]) -> Callable[[], _S]:
    """Return a factory of new sessions, which the application's code does not share."""
    # A proxy of a scoped session has this attribute too.
    return getattr(as_scoped(sessions) or sessions, "session_factory", sessions)


def given_session(sessions: object) -> AsyncSession | None:
    """Return the application's own session, or None if `sessions` is a factory."""
    if isinstance(sessions, AsyncSession):
        return sessions
    scoped = as_scoped(sessions)
    return scoped() if scoped else None


def existing_session(sessions: object) -> orm.Session | None:
    """Return the session that a scoped session has, without creating one."""
    scoped = as_scoped(sessions)
    return scoped().sync_session if scoped and scoped.registry.has() else None


def require_factory(sessions: _S | Callable[[], _S], work: str) -> Callable[[], _S]:
    """Raise if `work`, which runs transactions of its own, has been given a session."""
    if isinstance(sessions, AsyncSession):
        raise TypeError(
            f"{work} needs transactions of its own, so it cannot use a session of "
            "yours. Pass your async_sessionmaker, or a function that returns a new "
            "session with the request's tenant."
        )
    return sessions


def call_factory(sessions: Callable[[], _S]) -> _S:
    """Return a session, or a context manager of one, that this `api` can enter."""
    if not callable(cast("object", sessions)):
        require_factory(sessions, "this function")
        raise TypeError(f"{API_NEEDS} async_sessionmaker, got {sessions!r}")
    provided = sessions()
    if not isinstance(cast("object", provided), AbstractAsyncContextManager):
        raise TypeError(f"{API_NEEDS} AsyncSession from the factory, got {provided!r}")
    return provided


def own_scope(sessions: object) -> AbstractAsyncContextManager[None]:
    """Keep a scoped session from handing a delivery the session of a concurrent one."""
    while issubclass(type(sessions), FactoryWrapper):
        sessions = cast("FactoryWrapper", sessions).sessions
    scoped = as_scoped(sessions)
    if scoped is None or is_thread_local(scoped):
        return nullcontext()  # Each thread has its own session.
    return redirected(Redirection(scoped))


@asynccontextmanager
async def as_current(
    sessions: object, session: AsyncSession
) -> AsyncGenerator[None, None]:
    """Make `sessions` refer to `session`, if it is a scoped session."""
    scoped = as_scoped(sessions)
    if scoped is None:
        yield
        return
    async with own_scope(scoped):
        previous = scoped() if scoped.registry.has() else None
        scoped.registry.set(session)
        try:
            yield
        finally:
            if previous is None:
                scoped.registry.clear()
            else:
                scoped.registry.set(previous)


def ensure_context(
    inbox: InboxDefinition, sessions: object = None
) -> AbstractAsyncContextManager[None]:
    """Enter the application's context, unless there is none or it has been entered."""
    return inbox.context.ensure(sessions) if inbox.context else nullcontext()


@asynccontextmanager
async def never_suppressing(
    manager: AbstractAsyncContextManager[_T],
) -> AsyncGenerator[_T, None]:
    """Enter one of the application's context managers, which must not hide an error."""
    failure: BaseException | None = None
    async with manager as entered:
        try:
            yield entered
        except BaseException as error:
            failure = error
            raise
    if failure is not None:
        raise failure


@asynccontextmanager
async def open_session(
    inbox: InboxDefinition, sessions: Factory
) -> AsyncGenerator[AsyncSession, None]:
    """Open a new session for work that involves no handler."""
    async with (
        ensure_context(inbox, sessions),
        never_suppressing(call_factory(unscoped(sessions))) as session,
    ):
        yield session


async def engine_of(inbox: InboxDefinition, sessions: Factory) -> Engine:
    """Return the engine of the inbox's database, without connecting."""
    async with open_session(inbox, sessions) as session:
        return inbox.bind_of(session.sync_session).engine


async def check_binds(inbox: InboxDefinition, sessions: Factory) -> None:
    """Raise AtomicityError if the sessions have `binds` that omit the inbox."""
    async with open_session(inbox, sessions) as session:
        inbox.check_binds(session.sync_session)


def warn_of_missing_bind(inbox: InboxDefinition, sessions: object) -> None:
    """Log a warning if a sessionmaker has `binds` that omit the inbox.

    The application may still be setting itself up. So this raises nothing, and leaves
    alone a factory that is a function or not yet imported, and a routing `get_bind`.
    """
    factory: Any = sessions
    if issubclass(type(sessions), async_scoped_session):
        factory = factory.session_factory
    if type(factory) is not async_sessionmaker:
        return
    plain = cast("async_sessionmaker[AsyncSession]", factory)
    if not plain.kw.get("binds"):
        return
    with suppress(Exception):  # The application's session class may need a request.
        session = plain()  # It never connects, so there is nothing to close.
        if type(session.sync_session).get_bind is not orm.Session.get_bind:
            return
        try:
            inbox.check_binds(session.sync_session)
        except AtomicityError as error:
            inbox.log.warning(
                "deliveries will fail unless the sessions are configured later: %s",
                error,
            )
