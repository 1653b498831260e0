"""The runtime's results. Generated code converts them to `Outcome` and `Handled`."""

from datetime import timedelta
from typing import Generic, Literal, NamedTuple, TypeVar

from sqlalchemy import RowMapping

_R_co = TypeVar("_R_co", covariant=True)

# The values of `Outcome`. An inbox's enum has only those that its spec can produce.
Status = Literal[
    "processed",
    "duplicate",
    "mismatch",
    "outdated",
    "ignored",
    "in progress",
    "parked",
    "lease lost",
]


class Report(NamedTuple, Generic[_R_co]):
    """What happened to a delivery that raised no exception."""

    status: Status
    result: _R_co | None = None  # returned by the handler, now or earlier
    retry_after: timedelta | None = None  # the time left on another worker's lease
    marker: RowMapping | None = None  # the existing marker, unless it is a mismatch
