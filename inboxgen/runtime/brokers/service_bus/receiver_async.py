"""Receives messages from Azure Service Bus.

The worker renews a message's lock until it is settled, also between its retries.
"""

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from time import monotonic

from azure.servicebus import ServiceBusReceivedMessage
from azure.servicebus.exceptions import (
    MessageLockLostError,
    OperationTimeoutError,
    ServiceBusCommunicationError,
    ServiceBusConnectionError,
    ServiceBusError,
)

from ...decoding.delivery import describe_error
from ...deliveries.counters import REASON_HEADER
from ...deliveries.decisions import Decision
from ...worker.protocol import Message, Rejected
from .base_async import BaseReceiver
from .client_async import TIMEOUT_SECONDS
from .flavor_async import ServiceBusReceiver
from .locks import LockTimer, SuspectSeries
from .messages import read_delivery

_MIN_WAIT_SECONDS = 0.2  # even a waiting message needs a round trip
_PROBE_SECONDS = 30
_SUSPECT_DELAY_SECONDS = 2  # outlasts the polls that other loops have begun
# Every restart redelivers the unsettled messages, which need no delay yet.
_UNDELAYED_DELIVERIES = 2
_CONNECTION_ERRORS = (
    OperationTimeoutError,
    ServiceBusCommunicationError,
    ServiceBusConnectionError,
)


@dataclass
class _Locked:
    """A received message, and the state of its lock."""

    message: ServiceBusReceivedMessage
    timer: LockTimer
    is_lost: bool = False
    returns_late: bool = False  # a running suspect's lock is renewed at every check


class QueueReceiver(BaseReceiver[_Locked]):
    """Reads one queue or topic subscription."""

    counts_releases = True
    _link: ServiceBusReceiver
    _answered_at = 0.0
    _series = SuspectSeries()  # shared by all loops

    async def receive(self, limit: int, timeout: float) -> list[Message[_Locked]]:
        """Lock and return waiting messages."""
        received = await self._link.receive_messages(
            limit, max(timeout, _MIN_WAIT_SECONDS)
        )
        if received:
            self._answered_at = monotonic()
        elif monotonic() > self._answered_at + _PROBE_SECONDS:
            # A silent connection looks like an empty queue, but a peek needs an answer.
            await self._link.peek_messages(timeout=TIMEOUT_SECONDS)
            self._answered_at = monotonic()
        return [self._message(message) for message in received]

    async def acknowledge(self, messages: Sequence[Message[_Locked]]) -> None:
        """Complete messages."""
        await _apply(
            lambda locked: self._link.complete_message(locked.message), messages
        )

    async def dead_letter(self, message: Message[_Locked], decision: Decision) -> None:
        """Have Service Bus move a message to the dead-letter queue."""
        description = str(decision.headers[REASON_HEADER])
        move = partial(
            self._link.dead_letter_message,
            reason="inbox",
            error_description=description,
        )
        await _apply(lambda locked: move(locked.message), [message])

    async def release(self, messages: Sequence[Message[_Locked]]) -> None:
        """Abandon messages."""
        await _apply(
            lambda locked: self._link.abandon_message(locked.message), messages
        )

    async def renew(self, messages: Sequence[Message[_Locked]]) -> None:
        """Renew the locks that are due."""
        await _apply(self._renew_lock, messages)

    async def record_attempt(self, message: Message[_Locked]) -> None:
        """Make a suspect's lock outlast those of the messages that share its crash.

        All locks have the same duration, so this one has to be the newest.
        """
        if message.delivery.envelope.delivery_count > _UNDELAYED_DELIVERIES:
            if self._series.begin():  # a crash also ends the series
                await asyncio.sleep(_SUSPECT_DELAY_SECONDS)
            message.raw.returns_late = True
            with suppress(Rejected):  # the next renewal reports it
                await self.renew([message])

    async def finish_attempt(
        self, message: Message[_Locked], decision: Decision
    ) -> None:
        """Go back to the usual renewals, in case the message is held."""
        message.raw.returns_late = False

    def owns(self, message: Message[_Locked]) -> bool:
        """Return whether the message is still locked."""
        return not message.raw.is_lost and not message.raw.timer.has_expired

    async def _attach(self) -> None:
        self._link = await self._open_link()
        self._answered_at = monotonic()

    async def _renew_lock(self, locked: _Locked) -> None:
        if (locked.timer.is_due or locked.returns_late) and not locked.is_lost:
            locked.timer.restart(
                await self._link.renew_message_lock(
                    locked.message, timeout=TIMEOUT_SECONDS
                )
            )

    def _message(self, received: ServiceBusReceivedMessage) -> Message[_Locked]:
        lost = received.delivery_count or 0
        delivery = read_delivery(
            received, self.subscription.source, lost, self._settings
        )
        locked = _Locked(received, LockTimer(received.locked_until_utc))
        locked.timer.observe(received.enqueued_time_utc)
        return Message(
            delivery, locked, is_suspect=lost > 0, id=received.sequence_number
        )


async def _apply(
    operation: Callable[[_Locked], Awaitable[None]],
    messages: Sequence[Message[_Locked]],
) -> None:
    """Apply an operation to every message, even if it is rejected for some."""
    failures: list[str] = []
    for message in messages:
        try:
            await operation(message.raw)
        except _CONNECTION_ERRORS:
            raise
        except ServiceBusError as error:
            message.raw.is_lost |= isinstance(error, MessageLockLostError)
            failures.append(f"sequence number {message.id}: {describe_error(error)}")
    if failures:
        raise Rejected(f"{len(failures)} failed, first {failures[0]}")
