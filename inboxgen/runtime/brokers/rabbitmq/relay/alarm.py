"""Tracks whether a memory or disk alarm of RabbitMQ blocks a connection.

RabbitMQ reads a blocked connection's messages after the alarm, even if the client has
left by then. A publisher must therefore wait, since each new attempt would add a copy.
"""

import re
from logging import Logger
from time import monotonic
from typing import Any

HEARTBEAT_SECONDS = 60
_DISABLED_HEARTBEAT = re.compile(r"(?<=[?&]heartbeat=)0(?=[&,;]|$)")


class Alarm:
    """The state of one connection. `reason` is None unless it is blocked."""

    def __init__(self, log: Logger | None) -> None:
        self.reason: str | None = None
        self._log = log
        self._ended_at = 0.0

    def begin(self, reason: str) -> None:
        """Record that RabbitMQ has stopped reading."""
        if self.reason is None and self._log is not None:
            self._log.warning(
                "relay: RabbitMQ has blocked publishing: %s. "
                "Waiting for the alarm to end.",
                reason,
            )
        self.reason = reason

    def end(self) -> None:
        """Record that RabbitMQ is reading."""
        if self.reason is None:
            return
        self._ended_at = monotonic()  # first, because other threads read both values
        self.reason = None
        if self._log is not None:
            self._log.info("relay: RabbitMQ's alarm has ended")

    def seconds_left(self, started: float, timeout: float) -> float:
        """Return the rest of a timeout that starts again after each alarm."""
        if self.reason is not None:
            return timeout
        return max(0, max(started, self._ended_at) + timeout - monotonic())


def with_heartbeats(url: str, settings: dict[str, Any]) -> tuple[str, dict[str, Any]]:
    """Replace `heartbeat=0`: only heartbeats show that a blocked connection is dead."""
    if settings.get("heartbeat") == 0:
        settings = settings | {"heartbeat": HEARTBEAT_SECONDS}
    return _DISABLED_HEARTBEAT.sub(str(HEARTBEAT_SECONDS), url), settings
