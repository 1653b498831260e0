"""What a transport needs to know about the consumers of an inbox."""

from collections.abc import Collection
from dataclasses import dataclass

from .counters import (
    ATTEMPTS_HEADER,
    FAILURES_HEADER,
    FIRST_FAILURE_HEADER,
    UNREVERTED_HEADER,
)


@dataclass(frozen=True, kw_only=True)
class DeliverySettings:
    """The consumers, and the limits on their deliveries."""

    consumers: tuple[str, ...]  # in the order of the spec
    max_failures: int  # a message is dead-lettered after this many
    has_table: bool = False  # the dead-letter table counts failures, not the headers
    batch_consumers: Collection[str] = ()
    max_batch_size: int = 100

    @property
    def counter_headers(self) -> tuple[str, ...]:
        """The headers of a decision that must reach the message's next attempt."""
        if self.has_table:
            return (ATTEMPTS_HEADER, UNREVERTED_HEADER)
        return (ATTEMPTS_HEADER, FAILURES_HEADER, FIRST_FAILURE_HEADER)

    def batch_size(self, consumer: str) -> int:
        """Return the number of deliveries that `consumer` can process together."""
        return self.max_batch_size if consumer in self.batch_consumers else 1
