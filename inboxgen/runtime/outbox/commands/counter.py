"""The relay's OpenTelemetry counter."""

from collections.abc import Callable

from ...telemetry.telemetry import Telemetry


def message_counter(telemetry: Telemetry) -> Callable[[str, str, int], None] | None:
    """Return the relay's `count` callback, or None without OpenTelemetry."""
    if telemetry.metrics is None:
        return None
    counter = telemetry.metrics.meter.create_counter(
        "outbox_messages_total",
        description="Attempts to send by destination and outcome",
    )

    def count(destination: str, outcome: str, number: int) -> None:
        counter.add(number, {"destination": destination, "outcome": outcome})

    return count
