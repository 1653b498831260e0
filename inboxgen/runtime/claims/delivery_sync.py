# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""One delivery without the runtime: claim, run the handler, and commit both."""

from collections.abc import Callable, Generator
from contextlib import AbstractContextManager, contextmanager, nullcontext

from sqlalchemy.orm import Session, scoped_session

from .api_sync import API_NEEDS, IS_ASYNC, as_context
from .consume import Delivery
from .inbox import Inbox, Key


def consume(
    inbox: Inbox,
    sessions: Session | Callable[[], Session],
    consumer: str,
    key: Key,
    handle: Callable[[Session], object],
) -> bool:
    """Call `handle` in the marker's transaction. Return False for a duplicate."""
    inbox.check_key(key)
    session, is_given = _session_of(inbox, sessions)
    delivery = Delivery(inbox, session, is_given=is_given)
    closing: AbstractContextManager[object]
    block: AbstractContextManager[object]
    if is_given:
        closing, block = nullcontext(), _begin_or_continue(session, delivery)
    else:
        closing, block = as_context(session), session.begin()
    try:
        # Leaving this block commits, or rolls back after an exception.
        with closing, block:
            hold = delivery.connect(session)
            with hold.work():
                is_new = delivery.claim(session, consumer, key)
                if is_new:
                    others = delivery.other_sessions(consumer, key, is_async=IS_ASYNC)
                    with others:
                        result = handle(session)
                    if others.have_uncommitted_writes():
                        others.reject(session)
                    if result is not None:
                        raise TypeError(f"the handler must return None, got {result!r}")
                delivery.allow_commit()
    except BaseException as error:
        delivery.explain(error)
        raise
    finally:
        delivery.stop_simulating()
    delivery.confirm_commit()
    return is_new


@contextmanager
def _begin_or_continue(
    session: Session, delivery: Delivery
) -> Generator[None, None, None]:
    """Act like `session.begin()`, but continue a transaction that is already open."""
    delivery.enter(session)
    try:
        yield
    except BaseException as error:
        delivery.exit(session, error)
        raise
    delivery.exit(session, None)


def _session_of(inbox: Inbox, sessions: object) -> tuple[Session, bool]:
    """Return the session, and whether it is the application's own."""
    if isinstance(sessions, Session):
        return sessions, True
    if is_scoped := issubclass(sessions.__class__, scoped_session):
        inbox.require_scopes()
    session = sessions() if callable(sessions) else None
    if not isinstance(session, Session):
        raise TypeError(
            f"{API_NEEDS} sessionmaker, got {sessions!r}. A session, or a "
            "function that returns a new one, works too."
        )
    return session, is_scoped
