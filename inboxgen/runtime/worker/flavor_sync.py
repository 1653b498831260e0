"""The concurrency primitives of the worker, with threads."""

import signal
from collections.abc import Callable, Sequence
from threading import TIMEOUT_MAX, Thread
from threading import Event as Event
from threading import Lock as Lock
from time import monotonic
from time import sleep as sleep

Task = Thread


def start(function: Callable[[], None]) -> Task:
    """Run `function` in a thread that does not keep the process alive."""
    thread = Thread(target=function, daemon=True)
    thread.start()
    return thread


def is_running(task: Task) -> bool:
    """Return whether the thread has not ended yet."""
    return task.is_alive()


def finish(tasks: Sequence[Task], seconds: float) -> None:
    """Wait up to `seconds` for the threads. The remaining ones end with the process."""
    deadline = monotonic() + seconds
    for task in tasks:
        remaining = max(0, deadline - monotonic())
        task.join(remaining if remaining < TIMEOUT_MAX else None)


def wait(event: Event, seconds: float) -> bool:
    """Wait up to `seconds` for the event, and return whether it is set."""
    return event.wait(seconds)


def stop_on_signal() -> Event:
    """Return an event that SIGINT and SIGTERM set."""
    stop = Event()

    def on_signal(_number: int, _frame: object) -> None:
        # The interrupted code may hold the event's lock, so set() could deadlock here.
        Thread(target=stop.set, daemon=True).start()

    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, on_signal)
    return stop
