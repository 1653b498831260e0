"""Touches the files of --health-file and --liveness-file."""

from argparse import Namespace

from .arguments import touch_file
from .health import Health


class HealthFiles:
    """The two files of a process. Each stays fresh only if all `required` agree."""

    def __init__(self, options: Namespace) -> None:
        self._options = options
        self.required: list[Health] = []

    def report_alive(self) -> None:
        """Touch the liveness file, unless a required loop hangs."""
        if all(health.is_alive for health in self.required):
            touch_file("--liveness-file", self._options.liveness_file)

    def report_healthy(self) -> None:
        """Touch the health file, unless a required loop is unhealthy."""
        if all(health.check() for health in self.required):
            touch_file("--health-file", self._options.health_file)
