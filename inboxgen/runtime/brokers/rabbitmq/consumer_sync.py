# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""An AMQP consumer with an adjustable prefetch count and batched acknowledgements."""

from collections.abc import Collection
from time import monotonic
from uuid import uuid4

from .amqp import Incoming
from .flavor_sync import Client

_IDLE_CHECK_SECONDS = 5
_LEADER_CHECK_SECONDS = 15  # less often, because each check is written to the Raft log
# A queue delivers to such a consumer only if all others are full. Old versions of
# aio-pika cannot send a negative number that fits in one byte.
_LOW_PRIORITY = {"x-priority": -1000}
_FILL_SECONDS = 0.1


class Consumer:
    """Takes deliveries from a queue, and tracks those that are not settled yet."""

    def __init__(self, client: Client, queue: str, name: str) -> None:
        self.window = 0  # the current prefetch count; 0 while stopped
        self.tag = ""
        # An auto-delete queue must always have a consumer, or its messages are lost.
        self.stays_subscribed = False
        self._client = client
        self._queue = queue
        self._name = name
        self._unsettled: set[int] = set()
        self._last_delivery_tag = 0
        self._has_seen_all = True
        self._active_at = monotonic()
        self._waiting_since = monotonic()  # for a delivery, with none unsettled

    @property
    def is_idle(self) -> bool:
        """Whether every delivery that was taken is settled."""
        return not self._unsettled

    def start(self, window: int) -> None:
        """Start consuming. The prefetch count of a running consumer cannot change."""
        if self.window:
            return
        previous_tag = self.tag
        self.tag = f"{self._name}-{uuid4().hex[:8]}"
        self._client.consume(self._queue, self.tag, window)
        self.window = window
        self._waiting_since = monotonic()
        if self.stays_subscribed and previous_tag:
            self._client.cancel(previous_tag)

    def stop(self) -> None:
        """Stop consuming. Messages that were already delivered can still be taken.

        With `stays_subscribed`, the consumer is canceled only after the next start().
        """
        if self.window and self._client.is_open:
            self.window = 0
            if not self.stays_subscribed:
                self._client.cancel(self.tag)

    def take(self, timeout: float = 0, linger: float = 0) -> list[Incoming]:
        """Wait `timeout` seconds for a delivery, then `linger` seconds for others."""
        taken: list[Incoming] = []
        incoming = self._client.next_delivery(timeout)
        deadline = monotonic() + linger
        while incoming is not None:
            # The client discards deliveries that arrive for a cancelled consumer.
            self._has_seen_all &= incoming.tag == self._last_delivery_tag + 1
            self._last_delivery_tag = incoming.tag
            self._unsettled.add(incoming.tag)
            self._active_at = monotonic()
            taken.append(incoming)
            remaining = deadline - monotonic() if len(taken) < self.window else 0
            incoming = self._client.next_delivery(remaining)
        return taken

    def take_until_full(self) -> list[Incoming]:
        """Take deliveries until the prefetch count is reached, or a short time passes.

        A quorum queue requeues the messages that are on their way to a consumer when
        it is canceled, and flags them as redelivered. None is sent to a full consumer.
        """
        taken: list[Incoming] = []
        deadline = monotonic() + _FILL_SECONDS
        while len(self._unsettled) < self.window and monotonic() < deadline:
            taken += self.take(deadline - monotonic())
        return taken

    def check(self) -> None:
        """Raise if something other than an empty queue keeps deliveries away."""
        self._require_channel()
        try:
            self._check_leader()
            self._check_queue()
        except TimeoutError:
            self._client.close()  # or stopping would wait for it again
            raise

    def acknowledge(self, tags: Collection[int]) -> None:
        """Acknowledge deliveries, in one frame up to the first unsettled one."""
        self._require_channel()
        self._unsettled.difference_update(tags)
        self._waiting_since = monotonic()
        boundary = 0
        if self._has_seen_all:
            boundary = min(self._unsettled, default=self._last_delivery_tag + 1)
        if leading := [tag for tag in tags if tag < boundary]:
            self._client.acknowledge(max(leading), multiple=True)
        for tag in tags:
            if tag > boundary:
                self._client.acknowledge(tag)

    def requeue(self, tag: int) -> None:
        """Return a delivery to the queue, which raises its delivery count."""
        self._require_channel()
        self._client.requeue(tag)
        self._unsettled.discard(tag)
        self._waiting_since = monotonic()

    def _check_leader(self) -> None:
        """Detect a node that is cut off from a majority of the queue's replicas.

        Such a node answers every query, but cannot add a consumer. That needs no more
        than receiving does: the read permission, and a quorum. The extra consumer gets
        no message while this one has room, unless a burst arrives in that instant.
        """
        if self.is_idle and monotonic() > self._waiting_since + _LEADER_CHECK_SECONDS:
            try:
                self._client.try_consumer(self._queue, _LOW_PRIORITY)
            except TimeoutError:
                raise TimeoutError(
                    f"queue {self._queue} did not respond. The worker's RabbitMQ node "
                    "may be cut off from its cluster"
                ) from None
            self._waiting_since = monotonic()

    def _check_queue(self) -> None:
        """Detect a silent connection, and a deleted or re-created queue."""
        if monotonic() > self._active_at + _IDLE_CHECK_SECONDS:
            self._client.count_ready(self._queue)
            self._active_at = monotonic()
            is_used = self._last_delivery_tag > 0
            is_replaceable = not self._unsettled and not self.stays_subscribed
            if (
                is_used
                and is_replaceable
                and self._client.server_version.startswith("3.")
            ):
                self._replace_channel()

    def _replace_channel(self) -> None:
        """Continue on a new channel, in case the queue was re-created.

        RabbitMQ 3 silently moves the consumer to the new quorum queue. A channel that
        had deliveries from the old queue then takes the new ones for duplicates.
        """
        self.window = 0
        self._client.replace_channel()
        self._last_delivery_tag = 0
        self._has_seen_all = True

    def _require_channel(self) -> None:
        if not self._client.is_open:
            raise ConnectionError(
                "the connection to RabbitMQ was lost, or the queue was deleted"
            )
