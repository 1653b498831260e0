"""Distinguishes a handler's own CancelledError from the cancellation of its task."""

from asyncio import CancelledError, current_task
from collections.abc import Generator
from contextlib import contextmanager


class HandlerCancelled(Exception):
    """A handler raised CancelledError, although its task was not being cancelled."""


@contextmanager
def failing_if_cancelled_within() -> Generator[None]:
    """Turn CancelledError into an ordinary error, unless this task is its target."""
    try:
        yield
    except CancelledError as error:
        if _is_being_cancelled():
            raise
        raise HandlerCancelled(
            "the handler raised CancelledError. "
            "Check whether it awaits a task or future that was cancelled."
        ) from error


def _is_being_cancelled() -> bool:
    try:
        task = current_task()
    except RuntimeError:  # a sync handler, which ran an event loop of its own
        return False
    return task is not None and task.cancelling() > 0
