# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Records the outcome of each call of a `consume_*` function."""

from enum import Enum
from functools import wraps
from time import perf_counter
from typing import ParamSpec, Protocol, TypeVar

from .telemetry import Observer


class _Handled(Protocol):
    @property
    def outcome(self) -> Enum: ...


_P = ParamSpec("_P")
_H = TypeVar("_H", bound=_Handled)
_H_co = TypeVar("_H_co", bound=_Handled, covariant=True)


class Consume(Protocol[_P, _H_co]):
    """A function in the generated consumers.py. Its second parameter is `key`."""

    def __call__(self, *args: _P.args, **kwargs: _P.kwargs) -> _H_co:
        """Process one delivery."""
        ...


class Observed:
    """A decorator that reports each delivery to `observer`."""

    def __init__(self, observer: Observer) -> None:
        self._observer = observer

    def __call__(self, consume: Consume[_P, _H]) -> Consume[_P, _H]:
        """Wrap `consume`."""

        @wraps(consume)
        def observed(*args: _P.args, **kwargs: _P.kwargs) -> _H:
            key = args[1] if len(args) > 1 else kwargs.get("key")
            started = perf_counter()
            try:
                handled = consume(*args, **kwargs)
            except BaseException as error:
                self._observer.record_error(key, started, error)
                raise
            self._observer.record(key, started, handled.outcome.name.lower())
            return handled

        return observed
