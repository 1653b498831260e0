# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""The thread that acts for a relay while the relay waits for `send`.

The watchdog is a thread even with asyncio, because `send` can block the event loop.
It connects to the database only when it has something to write.
"""

from collections.abc import Generator
from contextlib import contextmanager
from functools import partial
from threading import Event, Lock, Thread

from sqlalchemy import Engine

from ..support.outages import Outage
from ..support.text import describe
from ..worker import flavor_sync as tasks
from ..worker.health import Health
from . import flavor_sync as flavor
from .attempt import Attempt
from .connections import separate_connection
from .definition import Outbox
from .publisher_sync import Publisher
from .renewals import ClaimRenewer
from .stalls import give_up

_CHECK_SECONDS = 0.1
_LOCK_POLL_SECONDS = 0.005
_RECONNECT_SECONDS = 0.5


class Watchdog:
    """Watches the attempts of one relay."""

    def __init__(
        self, outbox: Outbox, publisher: Publisher, renewer: ClaimRenewer
    ) -> None:
        self._outbox = outbox
        self._publisher = publisher
        self._renewer = renewer
        self._outage = Outage(outbox.inbox.log, "relay: outage of claim renewals")
        self._health: Health | None = None
        self._attempt: Attempt | None = None
        self._writing = Lock()  # held while the thread uses the attempt's batch

    @contextmanager
    def running(self, engine: Engine, health: Health) -> Generator[None, None, None]:
        """Run the thread during the block."""
        self._health = health
        ended = Event()
        Thread(target=self._run, args=(engine, health, ended), daemon=True).start()
        try:
            yield
        finally:
            ended.set()

    def watch(self, attempt: Attempt) -> None:
        """Take over the attempt's batch, and start its stall timeout."""
        if self._health is not None:
            self._health.record_wait()
        self._attempt = attempt

    def hand_back(self) -> None:
        """Stop watching, and wait until the relay can use the batch again."""
        self._attempt = None
        while not self._writing.acquire(blocking=False):
            tasks.sleep(_LOCK_POLL_SECONDS)
        self._writing.release()

    def _run(self, engine: Engine, health: Health, ended: Event) -> None:
        while not ended.wait(_CHECK_SECONDS):
            _report_alarm(self._publisher, health)
            attempt = self._attempt
            if attempt is None or not self._is_due(attempt, health):
                continue
            try:
                write = partial(self._write, engine, attempt, health)
                flavor.use_database(engine, write)
            except Exception as error:
                self._outage.record_failure(f"{describe(error)}; trying again")
                ended.wait(_RECONNECT_SECONDS)
            else:
                self._outage.record_success()

    def _is_due(self, attempt: Attempt, health: Health) -> bool:
        if attempt.is_given_up:
            return False
        return not health.is_alive or self._renewer.is_due(attempt)

    def _write(self, engine: Engine, attempt: Attempt, health: Health) -> None:
        with separate_connection(engine, self._outbox) as connection, self._writing:
            if attempt is not self._attempt:
                return  # `send` has returned in the meantime.
            if health.is_alive or self._publisher.blocked is not None:
                self._renewer.renew(connection, attempt)
            else:
                give_up(connection, attempt, health.stall_seconds)


def _report_alarm(publisher: Publisher, health: Health) -> None:
    """Report the relay as alive but not ready while the broker blocks its publisher."""
    is_blocked = publisher.blocked is not None
    health.record_blockage(is_blocked, None)
    if is_blocked:
        health.record_wait()  # A restart would only add a copy.
