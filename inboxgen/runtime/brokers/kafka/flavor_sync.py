"""Calls the blocking Kafka client, in the loop's own thread."""

from collections.abc import Callable
from typing import TypeVar, TypeVarTuple

_T = TypeVar("_T")
_Arguments = TypeVarTuple("_Arguments")


class ClientCalls:
    """Needs no lock: the worker's calls never overlap, and cannot be canceled."""

    def call(
        self, function: Callable[[*_Arguments], _T], *arguments: *_Arguments
    ) -> _T:
        """Return the result of `function`."""
        return function(*arguments)
