"""The context manager that `begin` returns."""

from .current_session_async import AnySession, current_session
from .inbox import Inbox
from .route_block import RouteBlock


class Begin:
    """Acts like `session.begin()`, but continues the session's open transaction."""

    def __init__(self, inbox: Inbox, session: AnySession) -> None:
        self._inbox = inbox
        self._session = current_session(session)

    async def __aenter__(self) -> None:
        self._block = RouteBlock(self._inbox, self._session.sync_session)
        await self._session.run_sync(self._block.enter)

    async def __aexit__(
        self, kind: object, error: BaseException | None, traceback: object
    ) -> None:
        await self._session.run_sync(self._block.exit, error)
