"""Tracks which deliveries of a batch have an outcome, and chooses the next ones."""

from collections.abc import Callable, Iterable, Sequence
from typing import Any, Generic, TypeVar

from ..claims.rows import Row
from ..inbox.definition import Key
from ..inbox.outcomes import Report
from . import Postponed

_M = TypeVar("_M")

# The outcome or the error of deliveries, by index.
Outcomes = dict[int, Report[Any] | Exception]


class Progress(Generic[_M]):
    """The deliveries to one consumer, each identified by its index.

    `groups` names each delivery's partition or message group, if order matters.
    """

    def __init__(
        self,
        consumer: str,
        deliveries: Sequence[tuple[Key, _M]],
        groups: Sequence[str | None] = (),
    ) -> None:
        self.consumer = consumer
        self.keys = [key for key, _ in deliveries]
        self.messages = [message for _, message in deliveries]
        self.key_values: dict[int, Row] = {}
        self.fingerprints: dict[int, str] = {}
        self.outcomes: Outcomes = {}
        self._groups = groups

    def identify(self, fingerprint: Callable[[_M], str] | None) -> None:
        """Compute what the markers store, and fail the messages that do not have it."""
        for index, key in enumerate(self.keys):
            try:
                self.key_values[index] = tuple(key.columns().values())
                if fingerprint:
                    self.fingerprints[index] = fingerprint(self.messages[index])
            except Exception as error:
                self.outcomes[index] = error

    def pending(self) -> list[int]:
        """Return the deliveries that have yet to be processed."""
        self._postpone_followers()
        return [index for index in self.key_values if index not in self.outcomes]

    def next_chunk(self, size: int) -> list[int]:
        """Return at most `size` pending deliveries for one transaction."""
        # A repeated key waits for a later chunk, where it finds the marker or, if the
        # earlier delivery failed, is processed.
        first_by_key: dict[Row, int] = {}
        for index in self.pending():
            first_by_key.setdefault(self.key_values[index], index)
        return list(first_by_key.values())[:size]

    def in_key_order(self, chunk: list[int]) -> list[int]:
        """Sort `chunk` by key. Batches that claim in one order do not deadlock."""
        return sorted(chunk, key=self.key_values.__getitem__)

    def fail(self, indexes: Iterable[int], error: Exception) -> None:
        """Make `error` the outcome of these deliveries."""
        self.outcomes |= dict.fromkeys(indexes, error)

    def _postpone_followers(self) -> None:
        """Stop each group at its first message that may have to be retried."""
        blocked: set[str] = set()
        for index, group in enumerate(self._groups):
            outcome = self.outcomes.get(index)
            if group in blocked and outcome is None:
                self.outcomes[index] = Postponed()
            if group is None or outcome is None:
                continue
            if isinstance(outcome, Exception) or outcome.status == "in progress":
                blocked.add(group)
