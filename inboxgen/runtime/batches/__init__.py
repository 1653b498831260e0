"""The results of a batch."""

from collections.abc import Callable, Sequence
from typing import Any, NamedTuple, Never, TypeVar

from ..claims.errors import AtomicityError
from ..inbox.outcomes import Report

_R = TypeVar("_R")
_H = TypeVar("_H")
_F = TypeVar("_F")

# The outcome of most deliveries. They share it, which saves work for each message.
PROCESSED: Report[Never] = Report("processed")


class MarkersCommitted(AtomicityError):
    """A handler committed the markers of its batch, possibly without their effects.

    Dead-letter the messages in `keys`: a redelivery would be reported as a DUPLICATE.
    """

    def __init__(self, *args: object, keys: Sequence[Any] = ()) -> None:
        super().__init__(*args)
        self.keys = keys


class Postponed(Exception):
    """The message was not processed: an earlier one of its group is unfinished."""


class Failed(NamedTuple):
    """The result of a delivery that raised an error. Do not acknowledge the message."""

    error: Exception


def convert(
    outcomes: Sequence[Report[_R] | Exception],
    as_handled: Callable[[Report[_R]], _H],
    as_failed: Callable[[Exception], _F],
) -> list[_H | _F]:
    """Convert the outcomes of a batch to an inbox's `Handled` and `Failed`."""

    def converted(outcome: Report[_R] | Exception) -> _H | _F:
        if isinstance(outcome, Exception):
            return as_failed(outcome)
        return as_handled(outcome)

    processed = as_handled(PROCESSED)
    return [processed if item is PROCESSED else converted(item) for item in outcomes]
