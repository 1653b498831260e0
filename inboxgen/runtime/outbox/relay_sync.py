# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Moves messages from the outbox to the broker.

One rule gives both delivery and order: a message is sent only after the broker has
confirmed its predecessor with the same destination and key, and its row is deleted only
after its own confirmation.
"""

from collections import Counter
from collections.abc import Callable, Generator
from contextlib import contextmanager
from random import uniform
from time import monotonic

from sqlalchemy import Connection, Dialect, Engine

from ..cli.flavor_sync import as_engine
from ..engines.failover import leaving_read_only_server
from ..sessions.factories_sync import Factory, open_session
from ..sessions.flavor_sync import core_connection
from ..support.outages import Outage
from ..support.text import describe
from ..worker import flavor_sync as tasks
from ..worker.health import Health
from . import flavor_sync as flavor
from .attempt import Attempt
from .connections import (
    UnsupportedDatabase,
    check_writable,
    prepare_connection,
    separate_connection,
)
from .definition import Outbox
from .message import CONFIRM_SECONDS, OutgoingMessage
from .own_sync import FunctionPublisher, Send
from .pauses import Pauses
from .publisher_sync import Publisher
from .renewals import ClaimRenewer
from .store import Store
from .watchdog_sync import Watchdog
from .waves import Waves

BATCH_SIZE = 500
POLL_SECONDS = 0.1
CLAIM_SECONDS = CONFIRM_SECONDS + 5
# A batch starts no wave after this time, which limits what a crash sends twice.
_BATCH_SECONDS = 1
# A serial wave ends after this time, so that the relay notices a lost claim or a stop.
_TURN_SECONDS = 0.1
_RETRY_POLL_SECONDS = 0.5
_WRITABLE_CHECK_SECONDS = 5
# An idle relay spends at most a fifth of its time in queries.
_IDLE_FACTOR = 4
_MAX_IDLE_SECONDS = 5
_MIN_RECONNECT_SECONDS = 0.5
_MAX_RECONNECT_SECONDS = 10
# A destination with this many failures in a batch, or a slow one, is paused.
_PAUSE_AFTER_FAILURES = 10
_SLOW_FAILURE_SECONDS = 2
_PAUSE_SECONDS = 5


class Relay:
    """One relay. Any number of them can run on the same table.

    Args:
        outbox: The outbox.
        publisher: The connection to the broker.
        stop: Ends the relay after its current wave.
        poll_seconds: The shortest wait after a poll that found nothing.
        batch_size: The most rows to read at once.
        claim_seconds: How long other relays wait for a batch of this one.
        count: Takes a destination, "sent" or "failed", and a number of messages.
        outside_pool: Whether to leave the engine's pool to other code.
    """

    def __init__(
        self,
        outbox: Outbox,
        publisher: Publisher,
        *,
        stop: tasks.Event | None = None,
        poll_seconds: float = POLL_SECONDS,
        batch_size: int = BATCH_SIZE,
        claim_seconds: int = CLAIM_SECONDS,
        count: Callable[[str, str, int], None] | None = None,
        outside_pool: bool = False,
    ) -> None:
        self._outbox = outbox
        self._publisher = publisher
        self._stop = stop or tasks.Event()
        self._poll_seconds = poll_seconds
        self._batch_size = batch_size
        self._claim_seconds = claim_seconds
        self._count = count
        self._connect = _connect_outside_pool if outside_pool else _connect
        renewer = ClaimRenewer(claim_seconds, self._stop.is_set, outbox.inbox.log)
        self._watchdog = Watchdog(outbox, publisher, renewer)
        self._unsettled: tuple[Store, Waves] | None = None
        self._pauses = Pauses()
        self._outage = Outage(outbox.inbox.log, "relay: outage")
        self._reconnect_seconds = _MIN_RECONNECT_SECONDS

    def run(self, engine: Engine, health: Health) -> None:
        """Relay until `stop` is set, through any outage, and close the publisher.

        Raises Unusable if the database lacks a required setting.
        """
        try:
            with self._watchdog.running(engine, health):
                while not self._stop.is_set():
                    self._connect_and_poll(engine, health)
                if self._unsettled is not None:
                    self._connect_and_poll(engine, health)  # only to settle
        finally:
            self._publisher.close()

    def drain(self, connection: Connection) -> int:
        """Send what is ready now, and return the number of confirmed messages."""
        store = self._new_store(connection.dialect)
        sent = 0
        for retries in (True, False):
            while waves := self._relay_batch(connection, store, retries=retries):
                sent += len(waves.confirmed)
        return sent

    def _new_store(self, dialect: Dialect) -> Store:
        return Store(self._outbox, dialect, self._batch_size, self._claim_seconds)

    def _connect_and_poll(self, engine: Engine, health: Health) -> None:
        try:
            with self._connect(self._outbox, engine) as connection:
                self._settle_after_outage(connection)
                self._poll(connection, health)
        except UnsupportedDatabase:
            raise
        except Exception as error:
            health.is_receiving = False
            health.record_activity(self._reconnect_seconds)
            self._back_off(error)

    def _back_off(self, error: Exception) -> None:
        self._outage.record_failure(f"{describe(error)}; trying again")
        seconds = self._reconnect_seconds
        self._reconnect_seconds = min(2 * seconds, _MAX_RECONNECT_SECONDS)
        tasks.wait(self._stop, seconds * uniform(0.5, 1))

    def _end_outage(self) -> None:
        self._outage.record_success()
        self._reconnect_seconds = _MIN_RECONNECT_SECONDS

    def _poll(self, connection: Connection, health: Health) -> None:
        """Alternate between retries and new messages, so that neither kind starves."""
        store = self._new_store(connection.dialect)
        next_retry_poll = 0.0
        next_writable_check = 0.0
        while not self._stop.is_set():
            started = monotonic()
            if started >= next_writable_check:
                check_writable(connection, self._outbox)
                next_writable_check = started + _WRITABLE_CHECK_SECONDS
            retried = None
            if started >= next_retry_poll:
                retried = self._relay_batch(connection, store, retries=True)
                if not retried:
                    next_retry_poll = started + _RETRY_POLL_SECONDS
            new = self._relay_batch(connection, store, retries=False)
            health.record_poll()
            self._end_outage()
            if not retried and not new:
                rest = min(_IDLE_FACTOR * (monotonic() - started), _MAX_IDLE_SECONDS)
                tasks.wait(self._stop, max(self._poll_seconds, rest))

    def _relay_batch(
        self, connection: Connection, store: Store, *, retries: bool
    ) -> Waves | None:
        """Claim, send and settle a batch. Return None if there is nothing to do."""
        if self._stop.is_set():
            return None
        self._publisher.open()  # Without a broker, leave the rows to others.
        paused = self._pauses.destinations(monotonic(), retries=retries)
        batch = store.claim(connection, retries, paused)
        if not batch:
            return None
        waves = Waves(batch)
        try:
            self._send(store, waves)
        finally:
            self._report(waves)
            self._unsettled = (store, waves)
            store.settle(connection, waves)
            self._unsettled = None
        self._pauses.expect_first_retries(waves, monotonic())
        return waves

    def _settle_after_outage(self, connection: Connection) -> None:
        """Record the results that an outage has kept from the database."""
        if self._unsettled is None:
            return
        check_writable(connection, self._outbox)
        store, waves = self._unsettled
        # Only once, so that a result that cannot be stored does not stop the relay.
        self._unsettled = None
        store.settle(connection, waves)

    def _send(self, store: Store, waves: Waves) -> None:
        claimed_at = monotonic()
        batch_ends = claimed_at + _BATCH_SECONDS
        while wave := waves.take():
            started = monotonic()
            attempt = Attempt(store, waves, wave, claimed_at, self._publisher.is_serial)
            if not self._try_to_send(attempt) or not attempt.has_claim:
                return
            claimed_at = attempt.claimed_at
            if attempt.errors.count(None) < len(attempt.errors):
                self._pause_if_needed(waves, wave[0], monotonic() - started)
            if self._stop.is_set() or monotonic() >= batch_ends:
                return

    def _pause_if_needed(
        self, waves: Waves, message: OutgoingMessage, seconds: float
    ) -> None:
        """Pause the destination of a failed wave, if it is slow or fails often."""
        # Each row has only one first retry, so quick ones cannot keep the relay busy.
        is_first_retry = message.attempts == 1
        fails_often = waves.failures_of(message.to) >= _PAUSE_AFTER_FAILURES
        if seconds > _SLOW_FAILURE_SECONDS or (fails_often and not is_first_retry):
            self._pauses.add(message, monotonic() + _PAUSE_SECONDS)
            waves.skip(message.to)

    def _try_to_send(self, attempt: Attempt) -> bool:
        """Send a wave and collect its results. Return False if the publisher raised."""
        self._watchdog.watch(attempt)
        try:
            if attempt.is_serial:
                self._send_serially(attempt)
            else:
                attempt.errors = self._publisher.send(attempt.wave)
        except Exception as error:
            # If one message is the cause, it must not block the others forever.
            unanswered = len(attempt.wave) - len(attempt.errors)
            attempt.errors.extend([describe(error)] * unanswered)
            return False
        finally:
            self._watchdog.hand_back()
            attempt.record_end()
        return True

    def _send_serially(self, attempt: Attempt) -> None:
        """Add each result to the attempt at once, since the next call can hang."""
        turn_ends = monotonic() + _TURN_SECONDS
        for message in attempt.wave:
            attempt.errors.extend(self._publisher.send([message]))
            if monotonic() >= turn_ends:
                break

    def _report(self, waves: Waves) -> None:
        if self._count is None:
            return
        sent = Counter(message.to for message in waves.confirmed)
        failed = Counter(message.to for message, _ in waves.failed)
        for outcome, numbers in (("sent", sent), ("failed", failed)):
            for to, number in numbers.items():
                self._count(to, outcome, number)


@contextmanager
def _connect(outbox: Outbox, engine: Engine) -> Generator[Connection, None, None]:
    """Provide a prepared connection, which is not reused if its server is read-only."""
    with engine.connect() as connection:
        core_engine = core_connection(connection).engine
        with leaving_read_only_server(outbox.inbox, core_engine):
            prepare_connection(connection, outbox)
            yield connection


@contextmanager
def _connect_outside_pool(
    outbox: Outbox, engine: Engine
) -> Generator[Connection, None, None]:
    """Provide a prepared connection that no other code has used, or will use."""
    separate = separate_connection(engine, outbox)
    with flavor.adapt_connection(separate) as connection:
        yield connection


def relay_once(outbox: Outbox, sessions: Factory, send: Send) -> int:
    """Pass each ready message to `send`, and return how many it accepted.

    If `send` raises, the error is logged and stored, and the row waits for its retry.
    """
    inbox = outbox.inbox
    relay = Relay(outbox, FunctionPublisher(send))
    with open_session(inbox, sessions) as session:
        bind = inbox.bind_of(session)
        if isinstance(bind, Engine):
            with _connect(outbox, as_engine(bind)) as connection:
                check_writable(connection, outbox)
                return relay.drain(connection)
        # Only this connection sees the rows of a test's open transaction.
        connection = session.connection(bind_arguments=dict(inbox.bind))
        sent = relay.drain(connection)
        session.commit()
        return sent
