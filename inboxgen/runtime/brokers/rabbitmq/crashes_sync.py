# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Counts the crashes that happen while a suspect is the only message being processed.

RabbitMQ's delivery count also rises when a message was merely prefetched, and a message
cannot be changed while it is in its queue. During an isolated attempt, the worker
therefore holds an unacknowledged note that names the message. After a crash, RabbitMQ
returns the note to its queue. The next worker moves it to the message's counter, which
is a queue of its own with one entry for each crash.

A counter expires after a day without use. The worker uses the delivery count instead if
it may not create these queues or publish to them. It also does so if RabbitMQ might
drop the message at a delivery limit, unless --prefetch is above 1.
"""

from contextlib import suppress
from hashlib import sha256

from ...decoding.delivery import Delivery
from ...deliveries.decisions import Decision
from ...worker.protocol import Message, Rejected
from .amqp import MAX_NAME_BYTES, ChannelError, Content, Incoming
from .receiver_sync import RabbitReceiver

_EXPIRY_MILLISECONDS = 24 * 3600 * 1000
_ARGUMENTS = {"x-queue-type": "classic", "x-expires": _EXPIRY_MILLISECONDS}
_ENTRY = Content(b"", {}, {"delivery_mode": 2})  # persistent
_DIGEST_BYTES = 8
_CHANGING_HEADERS = ("x-delivery-count", "x-acquired-count")
# Every restart redelivers the prefetched messages, which need no note yet.
_UNCOUNTED_DELIVERIES = 2
_NOTE_TRIES = 10  # another worker can take a note before its author does


class CrashCountingReceiver(RabbitReceiver):
    """The receiver for an inbox that has no dead-letter table to count crashes in."""

    _may_read_notes = True
    _holds_note = False
    _has_timed_out = False  # a classic queue does not answer while its node is down

    def record_attempt(self, message: Message[Incoming]) -> None:
        """Prepare to count a crash, and replace RabbitMQ's count with the exact one."""
        delivery = message.delivery
        count = delivery.envelope.delivery_count  # always 1 on a classic queue
        may_drop = not self._is_safe and self.prefetch == 1  # at the delivery limit
        if count > 1 and may_drop:
            return  # the worker must give up before RabbitMQ does, by the same count
        if 1 < count <= _UNCOUNTED_DELIVERIES and not delivery.lost:
            return
        if self._has_timed_out and not delivery.lost:
            return  # wait again only if RabbitMQ's count could dead-letter the message
        digest = self._digest_of(delivery)
        try:
            self._holds_note = self._may_read_notes and self._hold_note(digest)
            if self._holds_note:
                crashes = self._read_counter(digest)
            else:
                crashes = self._add_crash(digest)  # in advance
        except (ChannelError, Rejected, TimeoutError) as error:
            self._has_timed_out = isinstance(error, TimeoutError)
            self._settings.log.warning(
                "cannot count crashes, so the delivery count is used: %s", error
            )
            return
        self._has_timed_out = False
        message.delivery = delivery._replace(lost=crashes)
        message.has_exact_count = True

    def finish_attempt(self, message: Message[Incoming], decision: Decision) -> None:
        """Discard the note. A counter stays until it expires, for any duplicates."""
        if self._holds_note:
            self._holds_note = False
            self._client.discard_borrowed()
        elif message.has_exact_count:
            # Only this can undo a count in advance. A retry's headers have the total.
            with suppress(ChannelError, TimeoutError):  # it will expire
                self._client.delete(self._counter_of(self._digest_of(message.delivery)))

    def _hold_note(self, digest: bytes) -> bool:
        """Publish a note and borrow it. Return False if that is not possible."""
        notes = self._name_with(".crashes-running")
        self._client.declare(notes, _ARGUMENTS)
        for _ in range(_NOTE_TRIES):
            # It is not persistent, because a broker's restart is no message's fault.
            # Its key is new, so that it cannot get the late error of an earlier note.
            self._publisher.publish(object(), notes, Content(digest, {}, {}))
            while note := self._borrow_note(notes):
                if note.redelivered:
                    self._add_crash(note.content.body[:_DIGEST_BYTES])
                elif note.content.body == digest:
                    return True
                # If it is another worker's new note, that worker publishes it again.
                self._client.discard_borrowed()
            if not self._may_read_notes:
                break
        return False

    def _borrow_note(self, notes: str) -> Incoming | None:
        try:
            return self._client.borrow(notes)
        except ChannelError as error:
            if not str(error).startswith("ACCESS_REFUSED"):
                raise
        self._may_read_notes = False
        self._settings.log_once.warning(
            "each redelivered message needs a temporary queue. To avoid that, grant "
            "the read permission on queue %s, or use `dead_letters`.",
            notes,
        )
        return None

    def _read_counter(self, digest: bytes) -> int:
        try:
            return self._client.declare(self._counter_of(digest), passive=True)
        except ChannelError as error:
            if str(error).startswith("NOT_FOUND"):
                return 0
            raise

    def _add_crash(self, digest: bytes) -> int:
        """Count a crash, and return the number of earlier ones."""
        counter = self._counter_of(digest)
        earlier = self._client.declare(counter, _ARGUMENTS)
        self._publisher.publish(counter, counter, _ENTRY)
        return earlier

    def _digest_of(self, delivery: Delivery) -> bytes:
        """Identify a message by its content, because it may have no id."""
        headers = {
            name: value
            for name, value in delivery.headers.items()
            if name not in _CHANGING_HEADERS
        }
        metadata = (
            sorted(headers.items()),
            sorted(delivery.envelope.properties.items()),
        )
        content = ascii((self._queue, metadata)).encode() + delivery.body
        return sha256(content).digest()[:_DIGEST_BYTES]

    def _counter_of(self, digest: bytes) -> str:
        """Return a counter's name, which other releases also use."""
        return self._name_with(f".crashes-{digest.hex()}")

    def _name_with(self, suffix: str) -> str:
        prefix = self._queue.encode()[: MAX_NAME_BYTES - len(suffix)]
        return prefix.decode(errors="ignore") + suffix
