# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""The context manager that `claim_*_batch` returns."""

from collections.abc import Iterable
from types import TracebackType
from typing import Any, Generic, TypeVar

from .batches import ClaimTogether, OnlyInWithStatement, claim_batch, first_of_each_key
from .current_session_sync import AnySession, current_session
from .inbox import Inbox

_Item = TypeVar("_Item")


class BatchBlock(OnlyInWithStatement, Generic[_Item]):
    """It claims nothing until its `with`."""

    usage = "with"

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
        own = self._session
        self._block = claim_batch(inbox, own, consumer, items, together)

    def __enter__(self) -> list[_Item]:
        return self._enter(self._session)

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self._exit(self._session, kind, error, trace)

    def _enter(self, _session: object) -> list[_Item]:
        return self._block.__enter__()

    def _exit(self, _session: object, *failure: Any) -> None:
        self._block.__exit__(*failure)
