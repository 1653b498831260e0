"""Renews a batch's claim during a slow `send`, and gives up on one that hangs.

The watchdog is a thread even with asyncio, because `send` can block the event loop.
It connects to the database only when it has something to write.
"""

from collections.abc import Callable, Generator
from contextlib import contextmanager
from functools import partial
from math import ceil
from threading import Event, Lock, Thread
from time import monotonic

from sqlalchemy import Connection, Engine

from ...outages import Outage
from ...outbox.attempt import Attempt
from ...outbox.connections import separate_connection
from ...outbox.definition import Outbox
from ...text import describe
from ...worker.health import Health
from ..worker import flavor as tasks
from . import flavor
from .publisher import Publisher

_CHECK_SECONDS = 0.1
_LOCK_POLL_SECONDS = 0.005
_RENEWALS_PER_CLAIM = 5  # so that the claim outlasts a short outage of the database
_RECONNECT_SECONDS = 0.5
# A stuck row may hang the next relay too. That one must first have time to start and
# to send the other rows.
_POSTPONE_STALL_TIMEOUTS = 5
_MIN_POSTPONE_SECONDS = 60
_UNCLAIMED_SECONDS = 300


class Watchdog:
    """Watches the attempts of one relay."""

    def __init__(
        self,
        outbox: Outbox,
        publisher: Publisher,
        claim_seconds: int,
        is_stopping: Callable[[], bool],
    ) -> None:
        self._outbox = outbox
        self._publisher = publisher
        self._renewal_seconds = claim_seconds / _RENEWALS_PER_CLAIM
        self._is_stopping = is_stopping
        self._has_saved_for_stop = False
        self._outage = Outage(outbox.inbox.log, "relay: outage of claim renewals")
        self._health: Health | None = None
        self._attempt: Attempt | None = None
        self._writing = Lock()  # held while the thread uses the attempt's batch

    @contextmanager
    def running(self, engine: Engine, health: Health) -> Generator[None]:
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

    async def hand_back(self) -> None:
        """Stop watching, and wait until the relay can use the batch again."""
        self._attempt = None
        while not self._writing.acquire(blocking=False):
            await tasks.sleep(_LOCK_POLL_SECONDS)
        self._writing.release()

    def _run(self, engine: Engine, health: Health, ended: Event) -> None:
        while not ended.wait(_CHECK_SECONDS):
            health.record_blockage(self._is_blocked(), None)
            if self._is_blocked():
                health.record_wait()  # A restart would only add a copy.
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

    def _is_blocked(self) -> bool:
        return getattr(self._publisher, "blocked", None) is not None

    def _is_due(self, attempt: Attempt, health: Health) -> bool:
        if attempt.is_given_up:
            return False
        if not health.is_alive:
            return True
        if not attempt.has_claim:
            return False
        if self._is_stopping() and not self._has_saved_for_stop:
            return True  # The process may end before the next renewal.
        return monotonic() - attempt.claimed_at >= self._renewal_seconds

    def _write(self, engine: Engine, attempt: Attempt, health: Health) -> None:
        with separate_connection(engine, self._outbox) as connection, self._writing:
            if attempt is not self._attempt:
                return  # `send` has returned in the meantime.
            if health.is_alive or self._is_blocked():
                self._renew(connection, attempt)
            else:
                _give_up(connection, attempt, health.stall_seconds)

    def _renew(self, connection: Connection, attempt: Attempt) -> None:
        is_stopping = self._is_stopping()
        started = monotonic()
        store, waves = attempt.store, attempt.waves
        in_flight = attempt.record_progress()
        follows_error = attempt.is_renewing
        attempt.is_renewing = True
        attempt.has_claim = store.checkpoint(connection, waves)
        attempt.is_renewing = False
        attempt.claimed_at = started
        self._has_saved_for_stop = is_stopping
        if attempt.has_claim:
            return
        if follows_error:
            # If the failed renewal took effect, nobody owns the claim and it expires.
            # Postponing the rows keeps other relays from sending them too.
            reason = "the claim could not be renewed while send was running"
            store.give_up(connection, waves, in_flight, reason, _UNCLAIMED_SECONDS)
        else:
            self._outbox.inbox.log.warning(
                "relay: lost its claim during a slow send; another relay may repeat it"
            )


def _give_up(connection: Connection, attempt: Attempt, stall_seconds: float) -> None:
    """Postpone the messages in flight, and leave the others to the next relay."""
    stuck = attempt.record_progress()
    reason = f"stuck: send did not return within --stall-timeout ({stall_seconds:g} s)"
    seconds = max(ceil(_POSTPONE_STALL_TIMEOUTS * stall_seconds), _MIN_POSTPONE_SECONDS)
    attempt.has_claim = False
    attempt.store.give_up(connection, attempt.waves, stuck, reason, seconds)
    attempt.is_given_up = True
