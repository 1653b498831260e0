# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Receives messages from RabbitMQ.

To retry or dead-letter a message, the worker publishes a copy to another queue, and
acknowledges the original once the copy is confirmed. A crash between these steps leaves
both, and the inbox detects the duplicate.

A prefetched message is also released through a copy. RabbitMQ would flag a requeued one
as redelivered, which no worker can distinguish from the result of a crash.

The worker cancels its consumer for a slow handler or batch, for a message that must run
alone, in a database outage, and to change its prefetch count. Before RabbitMQ 4.3, a
node's crash does not requeue a canceled consumer's messages.
"""

import re
from collections.abc import Sequence
from contextlib import suppress
from logging import Logger
from time import monotonic
from urllib.parse import quote, unquote

from ...deliveries.decisions import Decision, Unusable
from ...worker.protocol import (
    SEPARATE_QUEUES,
    Message,
    Rejected,
    SharedSource,
    Subscription,
)
from ...worker.receiver_sync import Receiver
from . import checks
from .amqp import ChannelError, Content, Incoming
from .consumer_sync import Consumer
from .conversion import SUSPECT_HEADER
from .flavor_sync import Client, Converter, header_size, new_client
from .nodes import avoid_node
from .publisher_sync import Publisher
from .queues import dead_letter_queue, delay_queue
from .settings import RabbitSettings
from .topology_sync import Topology

_SAFE_PREFETCH = 50
_MAX_PREFETCH = 65535  # a 16-bit field
_RESIZE_FACTOR = 4  # restart the consumer when its prefetch count is off by this much
_DELIVERY_SECONDS = 1  # the wait for a message that is known to be in the queue
_BATCH_LINGER_SECONDS = 0.02
_SLOW_HANDLER_SECONDS = 5
_HEADER_RESERVE = 2048  # bytes, for the headers that RabbitMQ adds to a copy

# RabbitMQ only compares the arguments that it knows. This one can hold any text.
_OWNER_ARGUMENT = "x-dead-letter-routing-key"
_CURRENT_OWNER = re.compile(r"but current is '(?P<name>[^']*)'")
_UNCHECKED = "cannot check for other consumers of %s: %s"
# An auto-delete queue would remain if its worker stopped before subscribing.
_EXPIRY_MILLISECONDS = 60_000
# A classic queue does not answer while its only node is down. A worker opens its
# connections one after the other, so only the first may wait for that timeout.
_SKIP_SECONDS = 60
_skipped_until: dict[str, float] = {}  # by broker URL


class RabbitReceiver(Receiver[Incoming]):
    """Consumes one queue."""

    renew_seconds = 1

    def __init__(self, settings: RabbitSettings, subscription: Subscription) -> None:
        super().__init__(subscription)
        self._settings = settings
        self._queue = subscription.source
        self._client = new_client(settings.log)
        self._topology = Topology(self._client, subscription, settings)
        self._consumer = Consumer(self._client, self._queue, subscription.name)
        self._publisher = Publisher(subscription, settings)
        self._converter = Converter(self._queue, settings)
        self._is_safe = False  # whether prefetching is known to lose no message
        self._is_counted = True
        self._is_stopping = False
        self._received_at = 0.0

    @property
    def prefetch(self) -> int:
        """The highest prefetch count. Batches raise it only on a safe queue."""
        return self.subscription.prefetch or self.default_prefetch

    @property
    def _releases_by_closing(self) -> bool:
        # Canceling a single active consumer would let the next one overtake the
        # messages that are still here. Closing returns them in the same step.
        return self._is_stopping and self.is_exclusive

    def open(self) -> None:
        """Connect, create the missing queues, and check the existing ones."""
        subscription = self.subscription
        settings = self._settings
        if self.prefetch > _MAX_PREFETCH:
            raise Unusable(
                f"--prefetch must be at most {_MAX_PREFETCH}, got {self.prefetch}"
            )
        self._client.connect(subscription.url, subscription.user_settings())
        source = self._topology.prepare_source()
        claim_queue(self._client, subscription, settings.log)
        dead_letters = self._topology.prepare_destinations()
        self._is_counted = not source.is_classic
        self._consumer.stays_subscribed = source.may_auto_delete
        has_default_limit = self._topology.has_default_limit
        checks.check_dead_letter_queue(
            dead_letters, settings, has_default_limit=has_default_limit
        )
        checks.check_time_to_live(source, settings, has_default_limit=has_default_limit)
        self._is_safe = checks.check_delivery_limit(
            source,
            settings,
            has_default_limit=has_default_limit,
            prefetch=subscription.prefetch,
        )
        # Restarting a single active consumer would hand the queue to another worker.
        self.is_exclusive = bool(source.arguments.get("x-single-active-consumer"))
        may_restart = source.is_complete and not self.is_exclusive
        if self._is_safe and may_restart:
            self.default_prefetch = max(_SAFE_PREFETCH, subscription.batch_size)

    def receive(self, limit: int, timeout: float) -> list[Message[Incoming]]:
        """Return the delivered messages, and adapt the prefetch count to `limit`."""
        self._consumer.start(limit)
        linger = _BATCH_LINGER_SECONDS if self.subscription.batch_size > 1 else 0
        messages = self._take(timeout, linger)
        self._consumer.check()
        if messages and self._needs_restart(messages, limit):
            if self._is_counted:  # a classic queue requeues nothing on a cancel
                messages += self._read(self._consumer.take_until_full())
            self._consumer.stop()
            messages += self._take()
        elif self._consumer.is_idle and self._consumer.window >= _RESIZE_FACTOR * limit:
            # Lower the count only here, and in renew() for a slow handler. Before
            # RabbitMQ 4.3, a node's crash strands a canceled consumer's messages.
            self._consumer.stop()
        self._received_at = monotonic()
        return messages

    def receive_one(self) -> list[Message[Incoming]]:
        """Consume with a prefetch count of 1. Not every queue supports basic.get."""
        if self._consumer.window > 1:
            self.release([])
        ready = self._client.count_ready(self._queue)
        return self.receive(1, _DELIVERY_SECONDS if ready else 0)

    def acknowledge(self, messages: Sequence[Message[Incoming]]) -> None:
        """Remove the messages from the queue."""
        self._consumer.acknowledge([message.raw.tag for message in messages])

    def retry(self, message: Message[Incoming], decision: Decision) -> None:
        """Move the message to a delay queue, from which RabbitMQ returns it."""
        self._move(message, delay_queue(self._queue, decision.delay), decision)

    def dead_letter(self, message: Message[Incoming], decision: Decision) -> None:
        """Move the message to the dead-letter queue."""
        self._move(message, dead_letter_queue(self._queue), decision)

    def release(self, messages: Sequence[Message[Incoming]]) -> None:
        """Stop consuming, and return these messages and all that were prefetched."""
        if not self._releases_by_closing:
            self._consumer.stop()
        may_copy = True
        for message in [*messages, *self._take()]:
            if may_copy and (copy := self._copy_for_release(message)):
                try:
                    self._replace(message, delay_queue(self._queue, 0), copy)
                    continue
                except Rejected as error:
                    may_copy = False  # each further try could take seconds
                    self._settings.log.warning(
                        "requeuing prefetched messages, which will each run alone: %s",
                        error,
                    )
            if not self._releases_by_closing:
                self._consumer.requeue(message.raw.tag)

    def renew(self, messages: Sequence[Message[Incoming]]) -> None:
        """Release what arrives behind a slow handler. There is no lock to renew."""
        is_slow = monotonic() > self._received_at + _SLOW_HANDLER_SECONDS
        if is_slow and self._consumer.window > 1 and not self.is_exclusive:
            self.release([])

    def check_destinations(self) -> None:
        """Create the delay and dead-letter queues again if one has been deleted."""
        try:
            if self._topology.missing_destinations():
                self._topology.prepare_destinations()
        except TimeoutError:
            self._client.close()  # or stopping would wait for it again
            raise

    def stop_receiving(self) -> None:
        """Keep the last acknowledgements from causing further deliveries."""
        self._is_stopping = True
        self.release([])

    def close(self) -> None:
        """Close both connections. If the worker reconnects, it prefers another node."""
        avoid_node(self._client.node)
        try:
            if self._releases_by_closing and self._client.is_open:
                with suppress(Exception):  # closing the connection requeues them, too
                    self._client.close_channel()
            self._client.close()
        finally:
            self._publisher.close()

    def _take(self, timeout: float = 0, linger: float = 0) -> list[Message[Incoming]]:
        return self._read(self._consumer.take(timeout, linger))

    def _read(self, deliveries: list[Incoming]) -> list[Message[Incoming]]:
        return [
            self._converter.read(incoming, is_counted=self._is_counted)
            for incoming in deliveries
        ]

    def _needs_restart(self, messages: Sequence[Message[Incoming]], limit: int) -> bool:
        """Return whether a suspect has arrived, or the prefetch count is too low."""
        if self.prefetch > 1 and any(message.is_suspect for message in messages):
            return True  # nothing may arrive while a suspect runs
        window = self._consumer.window
        return window < min(_RESIZE_FACTOR * window, self.prefetch) <= limit

    def _copy_for_release(self, message: Message[Incoming]) -> Content | None:
        """Return the copy that replaces a released message, or None to requeue it."""
        if not self._needs_copy(message):
            return None
        headers = self._converter.origin_headers(message.delivery)
        if message.is_suspect:
            headers[SUSPECT_HEADER] = True
        copy = self._converter.copy_of(message.raw.content, headers)
        return copy if self._fits_in_frame(copy) else None

    def _needs_copy(self, message: Message[Incoming]) -> bool:
        # Passing between many workers must not make it look like a poison message.
        if message.delivery.envelope.delivery_count > self._settings.max_releases:
            return True
        # A copy goes to the back of the queue, and a restart should not reorder it.
        # A stopping worker also releases messages whose handler has already run.
        if self.is_exclusive or self._is_stopping:
            return False
        return not message.raw.redelivered and not message.is_suspect

    def _move(self, message: Message[Incoming], queue: str, decision: Decision) -> None:
        """Replace a message with a copy that carries the decision's headers."""
        if decision.is_outage:
            self._consumer.stop()  # the worker is about to pause
        origin = self._converter.origin_headers(message.delivery)
        headers = {**decision.headers, **origin}
        copy = self._converter.copy_of(message.raw.content, headers)
        if not self._fits_in_frame(copy):
            # Without its counters, the message could be retried forever.
            queue = dead_letter_queue(self._queue)
            copy = self._converter.copy_of(message.raw.content, {})
            self._settings.delivery_log.error(
                "a message has no room for more headers; moving it to %s", queue
            )
        try:
            self._replace(message, queue, copy)
        except Rejected:
            if message.raw.consumer_tag == self._consumer.tag:
                # The kept message will not count toward a new consumer's prefetch.
                self._consumer.stop()
            raise

    def _fits_in_frame(self, copy: Content) -> bool:
        try:
            return header_size(copy) + _HEADER_RESERVE <= self._client.frame_size
        except Exception:  # the client cannot encode a value, which _replace() reports
            return True

    def _replace(self, message: Message[Incoming], queue: str, copy: Content) -> None:
        self._publisher.publish(message, queue, copy)
        self.acknowledge([message])


def claim_queue(client: Client, subscription: Subscription, log: Logger) -> None:
    """Reserve the subscription's queue while connected, or raise SharedSource.

    AMQP cannot list a queue's consumers. Instead, each worker subscribes to an empty
    queue, `<queue>.owner`, which has the consumer's name in an argument. RabbitMQ
    rejects a declaration with another name, and deletes that queue when its last worker
    disconnects.
    """
    queue, owner = subscription.source, subscription.owner
    if monotonic() < _skipped_until.get(subscription.url, 0):
        log.info(_UNCHECKED, queue, "an earlier check timed out")
        return
    arguments = {
        "x-queue-type": "classic",
        "x-expires": _EXPIRY_MILLISECONDS,
        "x-dead-letter-exchange": "",
        _OWNER_ARGUMENT: quote(owner),
    }
    try:
        client.hold(f"{queue}.owner", arguments)
    except TimeoutError:
        _skipped_until[subscription.url] = monotonic() + _SKIP_SECONDS
        log.warning(_UNCHECKED, queue, f"the node of {queue}.owner did not respond")
    except ChannelError as error:
        reply = str(error)
        if f"inequivalent arg '{_OWNER_ARGUMENT}'" not in reply:
            log.info(_UNCHECKED, queue, reply)  # the permission is optional
            return
        current = _CURRENT_OWNER.search(reply)  # a long reply is truncated
        other = unquote(current["name"]) if current else "(unknown)"
        raise SharedSource(other, owner, f"queue {queue}", SEPARATE_QUEUES) from None
