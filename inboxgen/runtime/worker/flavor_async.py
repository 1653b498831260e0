"""The concurrency primitives of the worker, with asyncio."""

import asyncio
import signal
from asyncio import Event as Event
from asyncio import Lock as Lock
from asyncio import sleep as sleep
from collections.abc import Callable, Coroutine, Sequence
from contextlib import suppress
from typing import Any

Task = asyncio.Task[None]
_CANCEL_SECONDS = 5


def start(function: Callable[[], Coroutine[Any, Any, None]]) -> Task:
    """Run `function` concurrently."""
    return asyncio.create_task(function())


def is_running(task: Task) -> bool:
    """Return whether the task has not ended yet."""
    return not task.done()


async def finish(tasks: Sequence[Task], seconds: float) -> None:
    """Wait up to `seconds` for the tasks, and cancel those that are still running."""
    if not tasks:
        return
    _, running = await asyncio.wait(tasks, timeout=seconds)
    for task in running:
        task.cancel()
    if running:
        await asyncio.wait(running, timeout=_CANCEL_SECONDS)


async def wait(event: Event, seconds: float) -> bool:
    """Wait up to `seconds` for the event, and return whether it is set."""
    with suppress(TimeoutError):
        async with asyncio.timeout(seconds):
            await event.wait()
    return event.is_set()


def stop_on_signal() -> Event:
    """Return an event that SIGINT and SIGTERM set."""
    stop = Event()
    loop = asyncio.get_running_loop()
    for number in (signal.SIGINT, signal.SIGTERM):
        try:
            loop.add_signal_handler(number, stop.set)
        except NotImplementedError:  # on Windows
            signal.signal(
                number, lambda _number, _frame: loop.call_soon_threadsafe(stop.set)
            )
    return stop
