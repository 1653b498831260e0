"""Compares an SQS or Service Bus queue with the spec, and logs each difference once."""

from dataclasses import dataclass
from typing import ClassVar, NamedTuple

from .settings import BrokerSettings

# A message can be redelivered this often beyond its own failures, because of a crash.
_SPARE_DELIVERIES = 4


class Limits(NamedTuple):
    """How often and how long a queue delivers a message."""

    max_deliveries: int | None  # None if there is no limit
    time_to_live_seconds: float | None  # None if the broker does not report it

    def preempts_worker(self, max_failures: int) -> bool:
        """Return whether the broker can dead-letter a message before the worker."""
        return self.max_deliveries is not None and self.max_deliveries <= max_failures

    def has_spare_deliveries(self, max_failures: int) -> bool:
        """Return whether a prefetched message can afford another message's crash."""
        needed = max_failures + _SPARE_DELIVERIES
        return self.max_deliveries is None or self.max_deliveries >= needed


@dataclass(frozen=True, kw_only=True)
class QueueSettings(BrokerSettings):
    """The limits that the spec expects of a queue. None means that it states none."""

    # The broker's names for them.
    max_deliveries_term: ClassVar[str]
    time_to_live_term: ClassVar[str]

    max_deliveries: int | None = None
    time_to_live_seconds: int | None = None


def check_limits(queue: str, limits: Limits, settings: QueueSettings) -> None:
    """Warn about the limits that contradict the spec."""
    _check_delivery_limit(queue, limits, settings)
    expected = settings.time_to_live_seconds
    if expected is None:
        return
    if limits.time_to_live_seconds is None:
        reason = f"the broker does not report {settings.time_to_live_term}"
        report_unchecked(queue, reason, settings)
    elif limits.time_to_live_seconds > expected:
        settings.log_once.warning(
            "%s: %s is %ds, but `broker.time_to_live` is %ds, so a duplicate can "
            "arrive after its marker was purged. Correct one of them.",
            queue,
            settings.time_to_live_term,
            limits.time_to_live_seconds,
            expected,
        )


def report_unchecked(queue: str, reason: str, settings: QueueSettings) -> None:
    """Log that the worker cannot read a queue's settings."""
    settings.log_once.info(
        "%s: cannot compare its settings with the spec: %s", queue, reason
    )


def _check_delivery_limit(queue: str, limits: Limits, settings: QueueSettings) -> None:
    term = settings.max_deliveries_term
    limit = limits.max_deliveries
    max_failures = settings.deliveries.max_failures
    if limits.preempts_worker(max_failures):
        if settings.deliveries.has_table:
            drawback = ", where `dead-letters` does not see it"
        else:
            drawback = " early, and without the reason"
        settings.log_once.warning(
            "%s: %s is %s, but the worker allows %s failures, so the broker can move "
            "a message to its dead-letter queue%s. Raise it to %s.",
            queue,
            term,
            limit,
            max_failures,
            drawback,
            max_failures + _SPARE_DELIVERIES,
        )
    elif limit and settings.max_deliveries and limit < settings.max_deliveries:
        settings.log_once.warning(
            "%s: %s is %s, but `broker.max_deliveries` is %s. Correct one of them.",
            queue,
            term,
            limit,
            settings.max_deliveries,
        )
