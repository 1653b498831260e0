"""The context manager that `claim_*_batch` returns."""

from collections.abc import Iterable
from types import TracebackType
from typing import Any, Generic, TypeVar

from .batches import (
    ClaimTogether,
    OnlyInWithStatement,
    claim_batch,
    first_of_each_key,
)
from .current_session_async import AnySession, current_session
from .inbox import Inbox

_Item = TypeVar("_Item")


class BatchBlock(OnlyInWithStatement, Generic[_Item]):
    """It claims nothing until its `async with`."""

    usage = "async with"

    def __init__(
        self,
        inbox: Inbox,
        session: AnySession,
        consumer: str,
        pairs: Iterable[tuple[Any, _Item]],
        together: ClaimTogether | None = None,
    ) -> None:
        items: dict[Any, _Item] = first_of_each_key(inbox, pairs)
        self._session = current_session(session)
        own = self._session.sync_session
        self._block = claim_batch(inbox, own, consumer, items, together)

    async def __aenter__(self) -> list[_Item]:
        return await self._session.run_sync(self._enter)

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        await self._session.run_sync(self._exit, kind, error, trace)

    def _enter(self, _session: object) -> list[_Item]:
        return self._block.__enter__()

    def _exit(self, _session: object, *failure: Any) -> None:
        self._block.__exit__(*failure)
