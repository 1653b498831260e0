"""Interrupt a delivery at a chosen point."""

import asyncio
import sys
from contextlib import contextmanager
from inspect import CO_ASYNC_GENERATOR, CO_COROUTINE, CO_GENERATOR
from pathlib import Path

_RESUMABLE = CO_GENERATOR | CO_COROUTINE | CO_ASYNC_GENERATOR


class SoftTimeLimit(Exception):
    """What a task queue's signal handler raises."""


class Shutdown(BaseException):
    """Like KeyboardInterrupt, but it does not stop pytest or an event loop."""


async def cancel_at_await(coroutine, count):
    """Cancel a coroutine when it suspends for the `count`th time. Return False if it returned nevertheless."""

    async def run():
        await _Canceling(coroutine, count)

    others = asyncio.all_tasks()
    task = asyncio.create_task(run())
    await asyncio.wait([task])
    # SQLAlchemy closes the session in a task that the cancellation does not reach.
    await asyncio.gather(*asyncio.all_tasks() - others, return_exceptions=True)
    if not task.cancelled():
        task.result()
    return task.cancelled()


class _Canceling:
    def __init__(self, coroutine, count):
        self._steps = coroutine.__await__()
        self._left = count

    def __await__(self):
        return self

    def __next__(self):
        future = next(self._steps)
        self._left -= 1
        if self._left == 0:
            asyncio.get_running_loop().call_soon(asyncio.current_task().cancel)
        return future

    def throw(self, *error):
        return self._steps.throw(*error)


@contextmanager
def raise_at_call(package, count, error):
    """Raise `error` as a signal handler might: at the start of the `count`th call of one of the package's functions.

    SQLAlchemy does not survive an exception at every point of its own code, so its calls are not counted.
    """
    folder = str(Path(package.__file__).parent)

    def count_calls(frame, event, _argument):
        nonlocal count
        if event == "call" and frame.f_code.co_filename.startswith(folder) and not frame.f_code.co_flags & _RESUMABLE:
            count -= 1
            if count == 0:
                error.add_note(f"raised at the start of {frame.f_code.co_qualname}")
                raise error

    previous = sys.getprofile()
    sys.setprofile(count_calls)
    try:
        yield
    finally:
        sys.setprofile(previous)
