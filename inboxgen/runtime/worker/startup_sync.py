# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Lets a worker or a relay wait for its database and broker, alive but not ready.

It waits if a server is down, starting or silent, if its name does not resolve, if the
database does not exist yet, or if the relay finds it read-only. It usually also waits
after a rejected login or a failed TLS handshake, which clients do not reliably
distinguish from an outage. A signal ends the command with code 0. Handlers and
sender.py are imported once the database answers, so earlier log lines have no timestamp
or level, unless the session factory's module sets up logging.
"""

from argparse import Namespace
from collections.abc import Callable
from logging import Logger
from random import uniform
from time import monotonic

from ..claims.classifier import Classifier, Fault
from ..deliveries.decisions import Unreachable
from ..support.outages import Outage
from ..support.text import describe
from . import flavor_sync as tasks
from .arguments import touch_file
from .health import Health
from .split_password import hide_split_password

_MIN_PAUSE_SECONDS = 0.5
_MAX_PAUSE_SECONDS = 5
_REPORT_SECONDS = 0.25
_TRANSIENT_FAULTS = (Fault.UNAVAILABLE, Fault.LOCK_WAIT, Fault.RETRY)


class Startup:
    """One wait of --startup-wait seconds, which the database and the broker share."""

    def __init__(self, classifier: Classifier, options: Namespace, log: Logger) -> None:
        self._classifier = classifier
        self._deadline: float = monotonic() + options.startup_wait
        self._broker_url = options.broker
        self._liveness_file = options.liveness_file
        self._health = Health("startup", options.stall_timeout, log)
        self._outage = Outage(log, "startup: outage")
        self._pause_seconds = _MIN_PAUSE_SECONDS
        self._stop = tasks.Event()
        self._closed = tasks.Event()
        self._reporting: list[tasks.Task] = []
        if options.startup_wait:
            self._report_alive()  # here, an unwritable file still ends the command
            self._stop = tasks.stop_on_signal()
            self._reporting.append(tasks.start(self._keep_reporting))

    def stop_on_signal(self) -> tasks.Event:
        """Return the event that ends the command, also after an earlier signal.

        Call this after importing the application, which may replace signal handlers.
        """
        earlier = self._stop
        self._stop = tasks.stop_on_signal()
        if earlier.is_set():
            self._stop.set()
        return self._stop

    def repeat(self, attempt: Callable[[], None]) -> bool:
        """Call `attempt` until it succeeds. Return False if a signal comes first."""
        while not self._stop.is_set():
            try:
                attempt()
                return True
            except Exception as error:
                if not self.waits_for(error):
                    raise
                self.pause_after(error)
        return False

    def waits_for(self, error: Exception) -> bool:
        """Return whether an outage can explain the error, and there is time left."""
        if monotonic() >= self._deadline:
            return False
        if isinstance(error, Unreachable):
            return True
        return self._classifier.diagnose(error) in _TRANSIENT_FAULTS

    def pause_after(self, error: Exception) -> None:
        """Log the error unless it is a repetition, and wait for the next attempt."""
        if isinstance(error, Unreachable):
            reason = hide_split_password(error, self._broker_url)
            self._outage.record_failure(f"waiting for the broker: {reason}")
        else:
            self._outage.record_failure(f"waiting for the database: {describe(error)}")
        remaining = max(0, self._deadline - monotonic())
        seconds = min(self._pause_seconds * uniform(0.5, 1), remaining)
        self._pause_seconds = min(2 * self._pause_seconds, _MAX_PAUSE_SECONDS)
        self._health.record_activity(seconds)
        tasks.wait(self._stop, seconds)

    def complete(self) -> None:
        """Log the end of the outage, and leave the liveness file to the caller."""
        self._outage.record_success()
        self.close()

    def close(self) -> None:
        """Stop touching the liveness file."""
        self._closed.set()
        tasks.finish(self._reporting, _REPORT_SECONDS)

    def _keep_reporting(self) -> None:
        # One attempt to reach a silent server takes longer than a probe may allow.
        while not tasks.wait(self._closed, _REPORT_SECONDS):
            if self._health.is_alive:
                self._report_alive()

    def _report_alive(self) -> None:
        touch_file("--liveness-file", self._liveness_file)
