"""Calls the blocking Kafka client without blocking the event loop."""

import asyncio
from collections.abc import Callable
from concurrent.futures import Future
from threading import Lock, Thread
from typing import TypeVar, TypeVarTuple

_T = TypeVar("_T")
_Arguments = TypeVarTuple("_Arguments")


class ClientCalls:
    """Runs one call at a time, even if the task that made the last one was canceled.

    asyncio's default executor has too few threads for many idle polls, and an
    unresponsive broker would keep it from shutting down.
    """

    def __init__(self) -> None:
        self._lock = Lock()

    async def call(
        self, function: Callable[[*_Arguments], _T], *arguments: *_Arguments
    ) -> _T:
        """Return the result of `function`, which runs in a daemon thread."""
        future: Future[_T] = Future()

        def run() -> None:
            with self._lock:
                if not future.set_running_or_notify_cancel():
                    return
                try:
                    future.set_result(function(*arguments))
                except Exception as error:
                    future.set_exception(error)

        Thread(target=run, daemon=True).start()
        return await asyncio.wrap_future(future)
