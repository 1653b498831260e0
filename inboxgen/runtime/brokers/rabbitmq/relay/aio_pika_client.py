"""Publishes with aio-pika, without waiting for each confirmation in turn."""

import asyncio
from collections.abc import Sequence
from logging import Logger
from time import monotonic

from aiormq.exceptions import DeliveryError, PublishError

from ....outbox.message import CONFIRM_SECONDS, OutgoingMessage
from ....outbox.reasons import REJECTED, UNCONFIRMED, UNROUTABLE
from ....support.text import describe
from ..aio_pika_client import Client
from ..pamqp_internals import properties_of
from .alarm import Alarm
from .amqp import address_of, content_of

# aiormq has no callback for an alarm, and gives the exact reason only to its own log.
_ALARM_POLL_SECONDS = 0.1
_ALARM_REASON = "low on memory or disk"


class WaveClient(Client):
    """The worker's client, with many unconfirmed messages at a time."""

    def __init__(self, log: Logger) -> None:
        super().__init__()
        self.alarm = Alarm(log)

    async def publish_all(self, wave: Sequence[OutgoingMessage]) -> list[str | None]:
        """Publish messages with distinct ids. Return None or an error for each."""
        tasks = [asyncio.create_task(self._publish_one(message)) for message in wave]
        try:
            await self._wait_for(tasks)
            errors = [_result_of(task) for task in tasks]
        finally:
            self.alarm.reason = None  # Nothing would notice its end between waves.
            for task in tasks:
                task.cancel()
        if UNCONFIRMED in errors:
            await self.close()  # It may have gone silent.
        return errors

    async def _wait_for(self, tasks: Sequence[asyncio.Task[str | None]]) -> None:
        started = monotonic()
        pending = set(tasks)
        while pending and self.alarm.seconds_left(started, CONFIRM_SECONDS):
            _, pending = await asyncio.wait(pending, timeout=_ALARM_POLL_SECONDS)
            if not self.is_open or self._aiormq.is_closed:
                self.alarm.reason = None  # The timeout applies again.
            elif await self.is_blocked():
                self.alarm.begin(_ALARM_REASON)
            else:
                self.alarm.end()

    async def _publish_one(self, message: OutgoingMessage) -> str | None:
        exchange, routing_key = address_of(message)
        try:
            await self._aiormq.ready()  # waits while the broker has an alarm
            await self._channel.basic_publish(
                message.body,
                exchange=exchange,
                routing_key=routing_key,
                properties=properties_of(content_of(message)),
                mandatory=True,
                wait=False,  # for the socket; it still waits for the confirmation
            )
        except PublishError:
            return UNROUTABLE
        except DeliveryError:
            return REJECTED
        except Exception as error:
            return describe(error)
        return None


def _result_of(task: asyncio.Task[str | None]) -> str | None:
    if task.cancelled():  # aiormq cancels the requests of a connection that closes
        return "the connection to RabbitMQ was lost"
    return task.result() if task.done() else UNCONFIRMED
