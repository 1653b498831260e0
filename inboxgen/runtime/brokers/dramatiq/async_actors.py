"""The actors of an inbox with `api: async`.

Only the inbox's own work runs in Dramatiq's event loop, because enqueuing blocks.
"""

from collections.abc import Awaitable, Callable, Mapping
from logging import Logger
from typing import Any, TypeVar

from dramatiq.asyncio import async_to_sync, get_event_loop_thread
from dramatiq.middleware import AsyncIO, CurrentMessage, Interrupt

from ...claims.errors import AtomicityError
from ...decoding.delivery import Delivery
from ...deliveries.decisions import Decision
from ...deliveries.interruptions import Conclude
from .actors import Actors

_S = TypeVar("_S")


class AsyncActors(Actors[_S]):
    """Actors that are given coroutine functions."""

    middleware = (CurrentMessage, AsyncIO)
    # An Interrupt becomes a RuntimeError if the cancellation is slow.
    interruptions = (Interrupt, RuntimeError)

    def __init__(
        self,
        log: Logger,
        names: Mapping[str, str],
        handle: Callable[[_S, str, Delivery], Awaitable[Decision]],
        has_recorded_end: Callable[[_S, str, Delivery], Awaitable[bool]],
        check_wiring: Callable[[_S], Awaitable[None]],
    ) -> None:
        check = async_to_sync(check_wiring)
        super().__init__(
            log, names, async_to_sync(handle), async_to_sync(has_recorded_end), check
        )

    def _conclude(self, conclude: Conclude, error: Exception) -> None:
        async_to_sync(conclude)(error)

    def _exit(self, error: AtomicityError) -> None:
        loop_thread: Any = get_event_loop_thread()
        loop_thread.stop()  # it would keep the process alive
        super()._exit(error)
