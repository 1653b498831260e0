"""Publishes with pika, without waiting for each confirmation in turn."""

from collections.abc import Callable, Sequence
from functools import partial
from logging import Logger
from threading import Condition, Event, Thread
from time import monotonic
from typing import Any

import pika

from ....outbox.message import CONFIRM_SECONDS, OutgoingMessage
from ....outbox.reasons import REJECTED, UNCONFIRMED, UNROUTABLE
from ....support.text import describe
from ..pika_client import Client
from ..pika_internals import watch_for_close
from .alarm import Alarm
from .amqp import address_of, content_of


class WaveClient(Client):
    """The worker's client, with many unconfirmed messages at a time."""

    def __init__(self, log: Logger) -> None:
        super().__init__(log)
        self.alarm = Alarm(log)
        self._next_tag = 1
        self._progress = Condition()  # guards what follows from pika's threads
        self._pending: dict[int, str] = {}  # message ids, by delivery tag
        self._results: dict[str, str | None] = {}  # by message id
        self._close_reason: str | None = None

    def connect(
        self, url: str, settings: dict[str, Any], *, confirms: bool = False
    ) -> None:
        """Open a connection that outlasts any alarm."""
        settings = settings | {"blocked_connection_timeout": None}
        super().connect(url, settings, confirms=confirms)

    def publish_all(self, wave: Sequence[OutgoingMessage]) -> list[str | None]:
        """Publish messages with distinct ids. Return None or an error for each."""
        started = monotonic()
        ids = [message.id for message in wave]
        with self._progress:
            self._pending = dict(enumerate(ids, self._next_tag))
            self._results = {}
        self._next_tag += len(wave)
        self._write(wave, started)
        with self._progress:
            self._wait(partial(self._progress.wait_for, self._is_finished), started)
            unanswered = self._close_reason or UNCONFIRMED
            errors = [self._results.get(message_id, unanswered) for message_id in ids]
            is_incomplete = bool(self._pending)
        if is_incomplete:
            self.close()  # Our delivery tags may no longer match the broker's.
        return errors

    def _wait(self, wait_for_event: Callable[[float], bool], started: float) -> bool:
        """Return whether the event happens before the wave's time is up."""
        while seconds := self.alarm.seconds_left(started, CONFIRM_SECONDS):
            if wait_for_event(seconds):
                return True
        return False

    def _write(self, wave: Sequence[OutgoingMessage], started: float) -> None:
        channel = self._channel
        # If the broker stops reading, basic_publish blocks until the connection closes.
        written = Event()
        Thread(target=self._abort_unless, args=(written, started), daemon=True).start()
        try:
            for message in wave:
                if not channel.is_open:
                    return
                exchange, routing_key = address_of(message)
                body, headers, values = content_of(message)
                properties = pika.BasicProperties(headers=headers, **values)
                channel.basic_publish(
                    exchange, routing_key, body, properties, mandatory=True
                )
        except Exception as error:
            self._record_close(describe(error))
        finally:
            written.set()

    def _is_finished(self) -> bool:
        return not self._pending or self._close_reason is not None

    def _abort_unless(self, written: Event, started: float) -> None:
        if not self._wait(written.wait, started):
            self._record_close(UNCONFIRMED)
            self.close()

    def _record_close(self, reason: str) -> None:
        with self._progress:
            self._close_reason = self._close_reason or reason
            self._progress.notify()

    def _open_channel(self) -> None:
        super()._open_channel()
        watch_for_close(self._connection, self._channel, self._on_close)

    def _on_blocked(self, _connection: object, frame: Any) -> None:
        self.alarm.begin(frame.method.reason)

    def _on_unblocked(self, _connection: object, _frame: object) -> None:
        self.alarm.end()

    def _on_close(self, _channel: object, reason: Exception) -> None:
        self._record_close(describe(reason))

    def _on_return(self, *returned: Any) -> None:
        _channel, _method, properties, _body = returned
        with self._progress:
            self._results[properties.message_id] = UNROUTABLE

    def _on_confirm(self, frame: Any) -> None:
        reply = frame.method
        error = None if reply.NAME == "Basic.Ack" else REJECTED
        with self._progress:
            tags = [reply.delivery_tag]
            if reply.multiple:
                tags = [tag for tag in self._pending if tag <= reply.delivery_tag]
            for tag in tags:
                # RabbitMQ also confirms an unroutable message, after returning it.
                self._results.setdefault(self._pending.pop(tag), error)
            if not self._pending:
                self._progress.notify()
