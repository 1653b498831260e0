# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Create sessions from a factory, a scoped session or an engine."""

from collections.abc import Callable, Generator
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from functools import cache
from typing import Any, Generic, TypeVar, cast

from sqlalchemy import Engine, orm
from sqlalchemy.orm import Session, scoped_session, sessionmaker

from ..claims.api_sync import API_NEEDS
from ..claims.current_session_sync import AnySession as AnySession
from ..claims.current_session_sync import Factory as Factory
from ..claims.current_session_sync import current_session as current_session
from ..claims.errors import AtomicityError
from ..inbox.definition import InboxDefinition
from .rebinding_sync import rebind as rebind
from .redirection_sync import redirected
from .scopes import Redirection, is_thread_local

_S = TypeVar("_S", bound=Session)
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


def sessions_for(inbox: InboxDefinition, engine: Engine | None) -> sessionmaker[Any]:
    """Return a new factory of the inbox's class of sessions."""
    if inbox.session_class:
        return sessionmaker(engine, class_=inbox.session_class())
    return sessionmaker(engine)


def as_scoped(sessions: object) -> scoped_session[Any] | None:
    """Return the scoped session behind `sessions`, if there is one."""
    if issubclass(type(sessions), LazyFactory):
        sessions = cast("LazyFactory[Any]", sessions).load()
    is_scoped = issubclass(type(sessions), scoped_session)
    return cast("scoped_session[Any]", sessions) if is_scoped else None


def unscoped(sessions: Callable[[], _S]) -> Callable[[], _S]:
    """Return a factory of new sessions, which the application's code does not share."""
    # A proxy of a scoped session has this attribute too.
    return getattr(as_scoped(sessions) or sessions, "session_factory", sessions)


def given_session(sessions: object) -> Session | None:
    """Return the application's own session, or None if `sessions` is a factory."""
    if isinstance(sessions, Session):
        return sessions
    scoped = as_scoped(sessions)
    return scoped() if scoped else None


def existing_session(sessions: object) -> orm.Session | None:
    """Return the session that a scoped session has, without creating one."""
    scoped = as_scoped(sessions)
    return scoped() if scoped and scoped.registry.has() else None


def require_factory(sessions: _S | Callable[[], _S], work: str) -> Callable[[], _S]:
    """Raise if `work`, which runs transactions of its own, has been given a session."""
    if isinstance(sessions, Session):
        raise TypeError(
            f"{work} needs transactions of its own, so it cannot use a session of "
            "yours. Pass your sessionmaker, or a function that returns a new "
            "session with the request's tenant."
        )
    return sessions


def call_factory(sessions: Callable[[], _S]) -> _S:
    """Return a session, or a context manager of one, that this `api` can enter."""
    if not callable(cast("object", sessions)):
        require_factory(sessions, "this function")
        raise TypeError(f"{API_NEEDS} sessionmaker, got {sessions!r}")
    provided = sessions()
    if not isinstance(cast("object", provided), AbstractContextManager):
        raise TypeError(f"{API_NEEDS} Session from the factory, got {provided!r}")
    return provided


def own_scope(sessions: object) -> AbstractContextManager[None]:
    """Keep a scoped session from handing a delivery the session of a concurrent one."""
    while issubclass(type(sessions), FactoryWrapper):
        sessions = cast("FactoryWrapper", sessions).sessions
    scoped = as_scoped(sessions)
    if scoped is None or is_thread_local(scoped):
        return nullcontext()  # Each thread has its own session.
    return redirected(Redirection(scoped))


@contextmanager
def as_current(sessions: object, session: Session) -> Generator[None, None, None]:
    """Make `sessions` refer to `session`, if it is a scoped session."""
    scoped = as_scoped(sessions)
    if scoped is None:
        yield
        return
    with own_scope(scoped):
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
) -> AbstractContextManager[None]:
    """Enter the application's context, unless there is none or it has been entered."""
    return inbox.context.ensure(sessions) if inbox.context else nullcontext()


@contextmanager
def never_suppressing(
    manager: AbstractContextManager[_T],
) -> Generator[_T, None, None]:
    """Enter one of the application's context managers, which must not hide an error."""
    failure: BaseException | None = None
    with manager as entered:
        try:
            yield entered
        except BaseException as error:
            failure = error
            raise
    if failure is not None:
        raise failure


@contextmanager
def open_session(
    inbox: InboxDefinition, sessions: Factory
) -> Generator[Session, None, None]:
    """Open a new session for work that involves no handler."""
    with (
        ensure_context(inbox, sessions),
        never_suppressing(call_factory(unscoped(sessions))) as session,
    ):
        yield session


def engine_of(inbox: InboxDefinition, sessions: Factory) -> Engine:
    """Return the engine of the inbox's database, without connecting."""
    with open_session(inbox, sessions) as session:
        return inbox.bind_of(session).engine


def check_binds(inbox: InboxDefinition, sessions: Factory) -> None:
    """Raise AtomicityError if the sessions have `binds` that omit the inbox."""
    with open_session(inbox, sessions) as session:
        inbox.check_binds(session)


def warn_of_missing_bind(inbox: InboxDefinition, sessions: object) -> None:
    """Log a warning if a sessionmaker has `binds` that omit the inbox.

    The application may still be setting itself up. So this raises nothing, and leaves
    alone a factory that is a function or not yet imported, and a routing `get_bind`.
    """
    factory: Any = sessions
    if issubclass(type(sessions), scoped_session):
        factory = factory.session_factory
    if type(factory) is not sessionmaker:
        return
    plain = cast("sessionmaker[Session]", factory)
    if not plain.kw.get("binds"):
        return
    with suppress(Exception):  # The application's session class may need a request.
        session = plain()  # It never connects, so there is nothing to close.
        if type(session).get_bind is not orm.Session.get_bind:
            return
        try:
            inbox.check_binds(session)
        except AtomicityError as error:
            inbox.log.warning(
                "deliveries will fail unless the sessions are configured later: %s",
                error,
            )
