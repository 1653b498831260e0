"""Distinguishes a handler's own CancelledError from the cancellation of its task."""

from asyncio import CancelledError
from collections.abc import Generator
from contextlib import contextmanager

from ..support.cancellation import is_being_cancelled


class HandlerCancelled(Exception):
    """A handler raised CancelledError, although its task was not being cancelled."""


@contextmanager
def failing_if_cancelled_within() -> Generator[None, None, None]:
    """Turn CancelledError into an ordinary error, unless this task is its target."""
    try:
        yield
    except CancelledError as error:
        if is_being_cancelled():
            raise
        raise HandlerCancelled(
            "the handler raised CancelledError. "
            "Check whether it awaits a task or future that was cancelled."
        ) from error
