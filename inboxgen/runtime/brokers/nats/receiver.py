"""Receives messages from NATS JetStream.

Each consumer is a durable pull consumer. Its source is STREAM, or STREAM/SUBJECT to
receive only some subjects. Returning a message raises its delivery count, so the worker
holds a message whose error must not be counted.
"""

import json
from collections.abc import Sequence

from nats.aio.msg import Msg
from nats.errors import NoRespondersError

from ...deliveries.decisions import Action, Decision
from ...worker.protocol import Message, Rejected, Subscription
from ...worker.receiver_async import Receiver
from .connection import NANOSECONDS, Connection, JetStreamError
from .durables import Durable, find_full
from .headers import RawHeaders
from .messages import (
    copy_headers,
    dead_letter_stream,
    pointer_headers,
    read_message,
    shortened,
)
from .removals import RemovalWatch
from .settings import NatsSettings
from .setup import Setup

_MIN_PULL_SECONDS = 0.05  # a pull request without an expiry can stay open forever
_TOO_LARGE = (10054, 10097)  # JetStream's error codes for a message and for its headers
_SCHEDULE_DELAY_SECONDS = 3600


class NatsReceiver(Receiver[Msg]):
    """Pulls messages from one durable consumer."""

    default_prefetch = 50  # safe, because a consumer with a delivery limit is rejected
    held_actions = (Action.BACK_OFF,)
    _durable: Durable
    _removals: RemovalWatch | None

    def __init__(self, settings: NatsSettings, subscription: Subscription) -> None:
        super().__init__(subscription)
        self._settings = settings
        self._connection = Connection()
        self._setup = Setup(self._connection, subscription, settings)

    @property
    def shared_resource(self) -> str:
        """The durable consumer."""
        return f"durable consumer {self._durable.name} of stream {self._durable.stream}"

    async def open(self) -> None:
        """Connect, and create or check the durable consumer and the streams."""
        await self._connection.open(
            self.subscription.url, self.subscription.user_settings()
        )
        self._durable, self._removals = await self._setup.prepare()
        self.renew_seconds = self._durable.ack_wait / 3

    async def receive(self, limit: int, timeout: float) -> list[Message[Msg]]:
        """Wait for one message, and add the waiting ones unless it is a redelivery."""
        messages = await self._pull(1, timeout)
        # Redeliveries arrive first and may run alone. If every worker prefetched and
        # released them in turn, their counts would reach the failure limit.
        if messages and not messages[0].is_suspect:
            count = min(limit - 1, messages[0].raw.metadata.num_pending)
            if count:
                messages += await self._pull(count, 0)
        return messages

    async def acknowledge(self, messages: Sequence[Message[Msg]]) -> None:
        """Acknowledge messages."""
        await self._reply(messages, Msg.Ack.Ack)

    async def retry(self, message: Message[Msg], decision: Decision) -> None:
        """Send a negative acknowledgement with the delay."""
        await self._reply([message], _delayed_nak(decision.delay))

    async def dead_letter(self, message: Message[Msg], decision: Decision) -> None:
        """Copy the message to the dead-letter stream, or point to it if too large."""
        await self._store_dead_letter(message.raw, decision)
        await self.acknowledge([message])

    async def release(self, messages: Sequence[Message[Msg]]) -> None:
        """Have messages redelivered at once."""
        await self._reply(messages, Msg.Ack.Nak)

    async def renew(self, messages: Sequence[Message[Msg]]) -> None:
        """Restart the acknowledgement timers."""
        await self._reply(messages, Msg.Ack.Progress)

    async def check_destinations(self) -> None:
        """Create the dead-letter stream again if it has been deleted."""
        await self._setup.check_dead_letters(self._durable)

    async def find_reached_limit(self, held: int) -> str | None:
        """Report a durable consumer that has reached its max_ack_pending."""
        return await find_full(self._connection, self._durable, held)

    async def close(self) -> None:
        """Disconnect."""
        await self._connection.close()

    async def _pull(self, count: int, timeout: float) -> list[Message[Msg]]:
        durable = self._durable
        # Held messages cannot be renewed during a pull.
        seconds = max(min(timeout, durable.ack_wait / 3), _MIN_PULL_SECONDS)
        seconds = min(seconds, durable.max_expires or seconds)
        count = min(count, durable.max_batch or count)
        pulled = await self._connection.pull(
            durable.stream, durable.name, count, seconds
        )
        messages: list[Message[Msg]] = []
        for raw in pulled:
            if self._removals and raw.metadata.num_delivered == 1:
                sequence = raw.metadata.sequence
                self._removals.observe(sequence.stream, sequence.consumer)
            if self._is_schedule(raw):
                await self._skip_schedule(raw)
            else:
                messages.append(self._message(raw))
        return messages

    def _is_schedule(self, raw: Msg) -> bool:
        """Return whether the server will add a copy of this message when it is due.

        The stream's settings cannot show that: they can be unreadable, or change, and
        a mirror has the schedules of its origin. A stream without schedules rejects
        the header, except before NATS 2.12, where it has no meaning.
        """
        if "Nats-Schedule" not in (raw.headers or ()):
            return False
        version = self._connection.client.connected_server_version
        return (version.major, version.minor) >= (2, 12)

    async def _skip_schedule(self, raw: Msg) -> None:
        durable = self._durable
        if durable.keeps_acknowledged:
            await self._connection.request(raw.reply, Msg.Ack.Ack)
            return
        # With work-queue or interest retention, acknowledging would cancel it. It
        # stays pending until the server removes it.
        await self._connection.request(raw.reply, _delayed_nak(_SCHEDULE_DELAY_SECONDS))
        if durable.max_pending > 0:
            self._settings.log_once.warning(
                "%s stops delivering once %s schedules are waiting. Keep its "
                "max_ack_pending above their number.",
                self.shared_resource,
                durable.max_pending,
            )

    def _message(self, raw: Msg) -> Message[Msg]:
        delivery = read_message(raw, self._settings)
        # The origin includes the time, because a re-created stream reuses sequences.
        return Message(
            delivery, raw, is_suspect=delivery.lost > 0, id=delivery.envelope.origin
        )

    async def _reply(self, messages: Sequence[Message[Msg]], body: bytes) -> None:
        """Settle in one round trip: the server processes the replies in order."""
        *others, last = messages
        for message in others:
            await self._connection.client.publish(message.raw.reply, body)
        await self._connection.request(last.raw.reply, body)

    async def _store_dead_letter(self, raw: Msg, decision: Decision) -> None:
        summary = shortened(decision.headers)
        for details in (decision.headers, summary):
            if await self._publish_if_it_fits(
                raw.data, copy_headers(raw, details, self._settings)
            ):
                return
        position = f"{raw.metadata.sequence.stream} of stream {self._durable.stream}"
        problem = f"message {position} is too large for a dead letter"
        # A pointer is useless if the acknowledgement deletes the original.
        if self._durable.keeps_acknowledged and await self._publish_if_it_fits(
            b"", pointer_headers(raw, summary)
        ):
            self._settings.log.warning("%s: stored a pointer to it", problem)
            return
        raise Rejected(f"{problem}. Raise max_payload or the stream's max_msg_size.")

    async def _publish_if_it_fits(self, body: bytes, headers: RawHeaders) -> bool:
        # nats-py does not count the headers, and the server would disconnect.
        if len(body) + len(headers.encode()) > self._connection.client.max_payload:
            return False
        subject = dead_letter_stream(self._durable.stream, self._durable.name)
        try:
            await self._connection.publish(subject, body, headers)
        except NoRespondersError:
            await self._setup.prepare_dead_letters(self._durable)
            raise Rejected(
                f"no stream has stored the dead letter on {subject}"
            ) from None
        except JetStreamError as error:
            if error.code not in _TOO_LARGE:
                raise
            return False
        return True


def _delayed_nak(seconds: float) -> bytes:
    options = json.dumps({"delay": int(seconds * NANOSECONDS)})
    return Msg.Ack.Nak + b" " + options.encode()
