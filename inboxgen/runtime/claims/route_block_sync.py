# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""The context manager that `begin` returns."""

from .current_session_sync import AnySession, current_session
from .inbox import Inbox
from .route_block import RouteBlock


class Begin:
    """Acts like `session.begin()`, but continues the session's open transaction."""

    def __init__(self, inbox: Inbox, session: AnySession) -> None:
        self._inbox = inbox
        self._session = current_session(session)

    def __enter__(self) -> None:
        self._block = RouteBlock(self._inbox, self._session)
        self._block.enter(self._session)

    def __exit__(
        self, kind: object, error: BaseException | None, traceback: object
    ) -> None:
        self._block.exit(self._session, error)
