"""Runs one callback, so that its failure affects nothing else."""

from asyncio import CancelledError
from collections.abc import Callable, Generator
from contextlib import contextmanager
from functools import partial
from inspect import isawaitable, iscoroutine, iscoroutinefunction
from logging import Logger
from typing import cast

from sqlalchemy.orm import Session

from ..claims.sqlalchemy_internals import wait_for
from ..support.cancellation import is_being_cancelled
from ..support.repeats import filter_tracebacks
from ..support.text import describe
from .follow_ups import FollowUps

_CANNOT_AWAIT = (
    "after_commit cannot await an async callback with `api: sync`. Pass a plain "
    "function, or change `api` in the spec."
)
_NOT_COMMITTED = (
    "the after_commit callback %s called %s but did not commit, so that work is "
    "discarded. Commit the session in the callback, or make the call before the "
    "original commit."
)


class Callback:
    """A function that was passed to `after_commit`."""

    def __init__(
        self, function: Callable[[], object], log: Logger, *, can_await: bool
    ) -> None:
        if not callable(function):
            raise TypeError(
                f"callback must be callable, got {type(function).__name__}. Pass "
                "partial(function, argument) instead of calling the function."
            )
        target = _without_arguments(function)
        is_async = any(map(iscoroutinefunction, (target, type(target).__call__)))
        if is_async and not can_await:
            raise TypeError(_CANNOT_AWAIT)
        self._name: str = getattr(target, "__qualname__", type(target).__qualname__)
        self._function = function
        self._log = log
        self._can_await = can_await

    def run(self, session: Session) -> None:
        """Call the function, and log its failure. `session` has just committed."""
        with self._logging_failure(), FollowUps(session) as follow_ups:
            self._call()
            if lost := follow_ups.uncommitted():
                self._log.error(_NOT_COMMITTED, self._name, " and ".join(lost))
        # The next callback, or the caller, must not inherit a transaction from it.
        with self._logging_failure():
            session.rollback()

    def _call(self) -> None:
        result = self._function()
        if self._can_await and isawaitable(result):
            wait_for(result)  # This runs in an AsyncSession's greenlet.
        elif iscoroutine(result):  # a lambda hid it at registration
            result.close()
            raise TypeError(_CANNOT_AWAIT)

    @contextmanager
    def _logging_failure(self) -> Generator[None, None, None]:
        try:
            yield
        except (Exception, CancelledError) as error:
            if isinstance(error, CancelledError) and is_being_cancelled():
                raise
            filter_tracebacks(self._log)
            self._log.exception(
                "the after_commit callback %s failed, and is not retried: %s",
                self._name,
                describe(error),
            )


def _without_arguments(function: object) -> object:
    while isinstance(function, partial):
        function = cast("partial[object]", function).func
    return function
