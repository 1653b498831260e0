"""Stores the number of failures of each message, in a stream of its own.

The delivery count also rises when a message was merely prefetched, or waited for the
database. Each counter is the last message on its subject. Its header names the delivery
that a worker returned in good order, so that the next one is not taken for a crash.
"""

from base64 import b64decode
from collections.abc import Sequence
from logging import Logger
from typing import NamedTuple

from nats.aio.msg import Msg
from nats.errors import NoRespondersError

from ...deliveries.counters import failures_of
from ...deliveries.decisions import Decision
from ...worker.protocol import Message, Rejected
from .connection import NANOSECONDS, Connection, JetStreamError
from .durables import Durable
from .headers import RawHeaders
from .receiver import NatsReceiver
from .setup import find

_MAX_AGE_SECONDS = 24 * 3600  # counters are never deleted, but expire
_NO_MESSAGE = 10037  # JetStream's error code
_PROBE = "probe"
_RETURNED_HEADER = "x-inbox-returned"


class Count(NamedTuple):
    """What is stored about a message."""

    failures: int = 0
    returned: int = 0  # the number of the delivery that was retried or released, if any


class FailureCounts:
    """The counters of one durable consumer."""

    def __init__(self, connection: Connection, durable: Durable) -> None:
        self._connection = connection
        self._stream = f"{durable.stream}-{durable.name}-failures"
        self._replicas = durable.replicas

    async def prepare(self, log: Logger) -> bool:
        """Create the stream if it is missing, and return whether it can be used."""
        try:
            if await find(self._connection, f"STREAM.INFO.{self._stream}") is None:
                await self._create_stream()
            await self._write(_PROBE, Count())
            await self._read(_PROBE)
        except (Rejected, NoRespondersError) as error:
            log.warning(
                "cannot use stream %s, so the delivery count is used as the failure "
                "count: %s",
                self._stream,
                error,
            )
            return False
        return True

    async def load(self, message: Msg) -> Count:
        """Return the stored count."""
        return await self._read(_key_of(message))

    async def store(self, message: Msg, count: Count) -> None:
        """Replace the count."""
        try:
            await self._write(_key_of(message), count)
        except Rejected as error:
            # This would fail for every message. Reconnecting checks the stream again.
            raise ConnectionError(f"cannot store a failure count: {error}") from None

    async def _create_stream(self) -> None:
        await self._connection.call(
            f"STREAM.CREATE.{self._stream}",
            name=self._stream,
            subjects=[f"{self._stream}.*"],
            max_msgs_per_subject=1,
            max_age=_MAX_AGE_SECONDS * NANOSECONDS,
            num_replicas=self._replicas,
        )

    async def _read(self, key: str) -> Count:
        try:
            response = await self._connection.call(
                f"STREAM.MSG.GET.{self._stream}", last_by_subj=f"{self._stream}.{key}"
            )
        except JetStreamError as error:
            if error.code != _NO_MESSAGE:
                raise
            return Count()
        stored = response["message"]
        headers = RawHeaders.parse(b64decode(stored.get("hdrs", "")))
        returned = int(headers.get(_RETURNED_HEADER, 0))
        return Count(int(b64decode(stored["data"])), returned)

    async def _write(self, key: str, count: Count) -> None:
        # Stored counters have only this number in their body, so the rest is a header.
        body = str(count.failures).encode()
        headers = RawHeaders.of({_RETURNED_HEADER: str(count.returned)})
        await self._connection.publish(f"{self._stream}.{key}", body, headers)


class FailureCountingReceiver(NatsReceiver):
    """The receiver for an inbox that has no dead-letter table to count failures in."""

    _failures: FailureCounts  # usable if `records_attempts` is true

    async def open(self) -> None:
        """Also create or check the stream of the counters."""
        await super().open()
        self._failures = FailureCounts(self._connection, self._durable)
        self.records_attempts = await self._failures.prepare(self._settings.log)

    async def receive(self, limit: int, timeout: float) -> list[Message[Msg]]:
        """Give a redelivered message its failures, and clear it if it was returned."""
        messages = await super().receive(limit, timeout)
        for message in messages:
            if message.is_suspect and self.records_attempts:
                count = await self._failures.load(message.raw)
                message.delivery = message.delivery._replace(lost=count.failures)
                previous = message.raw.metadata.num_delivered - 1
                message.is_suspect = count.returned != previous
        return messages

    async def retry(self, message: Message[Msg], decision: Decision) -> None:
        """Store the count before the message is returned."""
        await self._store_return(message, _failures_after(message, decision))
        await super().retry(message, decision)

    async def release(self, messages: Sequence[Message[Msg]]) -> None:
        """Record that these messages have not crashed this worker, and return them."""
        for message in messages:
            if not message.is_suspect:
                await self._store_return(message, failures_of(message.delivery))
        await super().release(messages)

    async def record_attempt(self, message: Message[Msg]) -> None:
        """Store a failure in advance, which stays if the message crashes the worker."""
        await self._store(message, Count(failures_of(message.delivery) + 1))

    async def finish_attempt(self, message: Message[Msg], decision: Decision) -> None:
        """Correct the count of a message that is held. retry() does so for others."""
        if decision.action in self.held_actions:
            await self._store(message, Count(_failures_after(message, decision)))

    async def _store_return(self, message: Message[Msg], failures: int) -> None:
        await self._store(message, Count(failures, message.raw.metadata.num_delivered))

    async def _store(self, message: Message[Msg], count: Count) -> None:
        if self.records_attempts:
            await self._failures.store(message.raw, count)


def _failures_after(message: Message[Msg], decision: Decision) -> int:
    return failures_of(message.delivery.retried(decision.headers))


def _key_of(message: Msg) -> str:
    """Include the time, because a re-created stream reuses its sequence numbers."""
    metadata = message.metadata
    return f"{metadata.sequence.stream}-{metadata.timestamp:%Y%m%d%H%M%S%f}"
