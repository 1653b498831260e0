"""Receives from Azure Service Bus sessions.

A session has one unsettled message at a time: the SDK returns messages that arrive
between two calls to the broker, so asking for more could change their order. A session
stays locked while its message awaits a retry, and other sessions continue meanwhile.
"""

import asyncio
import time
from collections.abc import Awaitable, Callable, Sequence
from typing import Any

from azure.servicebus import NEXT_AVAILABLE_SESSION, ServiceBusReceivedMessage
from azure.servicebus.exceptions import (
    OperationTimeoutError,
    ServiceBusError,
    ServiceBusServerBusyError,
)

from ...decoding.delivery import Delivery, describe_error
from ...deliveries.counters import REASON_HEADER
from ...deliveries.decisions import Decision
from ...sessions.factories_async import Factory
from ...worker.protocol import Message, Rejected, Subscription
from .base_async import BaseReceiver
from .client_async import TIMEOUT_SECONDS
from .flavor_async import ServiceBusClient, ServiceBusReceiver
from .locks import LockTimer
from .messages import read_delivery
from .settings import ServiceBusSettings

_IDLE_ACCEPT_SECONDS = 5  # each wait for a session opens a connection
_ACCEPT_SECONDS = 1  # the same wait, while there is other work
_FIRST_MESSAGE_SECONDS = 2
_NEXT_MESSAGE_SECONDS = 0.25  # a session that stays empty for this long is closed
_TURN_SECONDS = 10  # after this, a busy session gives way to a waiting one
_MAX_SESSIONS = 16
_TEMPORARY_ERRORS = (OperationTimeoutError, ServiceBusServerBusyError)

_Message = Message[ServiceBusReceivedMessage]
# Asks the dead-letter table about a consumer's earlier attempt at a delivery.
AttemptLookup = Callable[[Factory, str, Delivery], Awaitable[bool]]


class _Session:
    """A locked session, with its own connection."""

    def __init__(self, link: ServiceBusReceiver) -> None:
        self.link = link
        self.timer = LockTimer(link.session.locked_until_utc)
        self.turn_started = time.monotonic()
        self.is_new = True
        self.unsettled: _Message | None = None

    async def renew_if_due(self) -> None:
        """Extend the session's lock."""
        if self.timer.is_due:
            self.timer.restart(
                await self.link.session.renew_lock(timeout=TIMEOUT_SECONDS)
            )


class SessionReceiver(BaseReceiver[ServiceBusReceivedMessage]):
    """Reads the sessions of one queue or topic subscription in turn."""

    def __init__(
        self,
        settings: ServiceBusSettings,
        has_unfinished_attempt: AttemptLookup,
        subscription: Subscription,
    ) -> None:
        super().__init__(settings, subscription)
        self._has_unfinished_attempt = has_unfinished_attempt
        self._locked: list[_Session] = []

    async def receive(self, limit: int, timeout: float) -> list[_Message]:
        """Return the next message of a session that has no unsettled one."""
        session = await self._next_session(timeout)
        if session is None:
            return []
        try:
            session.unsettled = await self._next_message(session)
        except ServiceBusError as error:
            self._settings.log.warning(
                "%s: releasing a session: %s",
                self.subscription.consumer,
                describe_error(error),
            )
        if session.unsettled is None:
            await self._leave(session)
            return []
        session.timer.observe(session.unsettled.raw.enqueued_time_utc)
        return [session.unsettled]

    async def receive_one(self) -> list[_Message]:
        """Leave it to receive(): a crash counts only against running handlers."""
        return []

    async def acknowledge(self, messages: Sequence[_Message]) -> None:
        """Complete messages. After a failure, give up that message's session."""
        failures: list[str] = []
        for message in messages:
            try:
                session = self._session_of(message)
                await session.link.complete_message(message.raw)
                session.unsettled = None
            except (ServiceBusError, Rejected) as error:
                failures.append(describe_error(error))
                await self.release([message])
        if failures:
            raise Rejected(failures[0])

    async def dead_letter(self, message: _Message, decision: Decision) -> None:
        """Have Service Bus move a message to the dead-letter queue."""
        session = self._session_of(message)
        description = str(decision.headers[REASON_HEADER])
        try:
            await session.link.dead_letter_message(
                message.raw, reason="inbox", error_description=description
            )
        except ServiceBusError as error:
            raise Rejected(describe_error(error)) from None
        session.unsettled = None

    async def release(self, messages: Sequence[_Message]) -> None:
        """Close the messages' sessions, which does not count as a delivery."""
        for session in list(self._locked):
            if session.unsettled in messages:
                await self._leave(session)

    async def renew(self, messages: Sequence[_Message]) -> None:
        """Renew the session locks that are due, and give up those that are lost."""
        failures: list[str] = []
        for session in list(self._locked):
            try:
                await session.renew_if_due()
            except ServiceBusError as error:
                failures.append(describe_error(error))
                if session.timer.has_expired or not isinstance(
                    error, _TEMPORARY_ERRORS
                ):
                    await self._leave(session)
        if failures:
            raise Rejected(failures[0])

    async def find_reached_limit(self, held: int) -> str | None:
        """Report that no further session can be locked."""
        if held < _MAX_SESSIONS:
            return None
        return (
            f"a loop keeps at most {_MAX_SESSIONS} sessions that wait for a retry. "
            "Fix the failures, or raise --concurrency."
        )

    def owns(self, message: _Message) -> bool:
        """Return whether the message's session is still locked."""
        return any(session.unsettled is message for session in self._locked)

    def _connect(self, user_settings: dict[str, Any]) -> ServiceBusClient:
        # The SDK would repeat the wait for a session while the others' locks expire.
        return super()._connect(user_settings | {"retry_total": 0})

    async def _attach(self) -> None:
        # Nothing would renew this lock while the other receivers are starting.
        if session := await self._accept(_ACCEPT_SECONDS):
            await self._leave(session)

    async def _next_session(self, timeout: float) -> _Session | None:
        current = next(
            (session for session in self._locked if session.unsettled is None), None
        )
        if current is not None:
            return await self._rotate(current)
        if len(self._locked) >= _MAX_SESSIONS:
            await asyncio.sleep(timeout)
            return None
        return await self._accept(
            _ACCEPT_SECONDS if self._locked else _IDLE_ACCEPT_SECONDS
        )

    async def _rotate(self, current: _Session) -> _Session:
        """Exchange a session whose turn is over for a waiting one, if there is any."""
        if time.monotonic() < current.turn_started + _TURN_SECONDS:
            return current
        # Accept first, or Service Bus could offer the same session again.
        waiting = await self._accept(_ACCEPT_SECONDS)
        if waiting is None:
            current.turn_started = time.monotonic()
            return current
        await self._leave(current)
        return waiting

    async def _accept(self, seconds: float) -> _Session | None:
        """Lock the next available session, or return None if there is none."""
        started = time.monotonic()
        try:
            link = await self._open_link(
                session_id=NEXT_AVAILABLE_SESSION, max_wait_time=seconds
            )
        except OperationTimeoutError:
            if time.monotonic() - started >= TIMEOUT_SECONDS:
                raise  # this is the client's timeout, not the broker's answer
            return None
        session = _Session(link)
        self._locked.append(session)
        return session

    async def _next_message(self, session: _Session) -> _Message | None:
        await session.renew_if_due()
        is_first = session.is_new
        session.is_new = False
        seconds = _FIRST_MESSAGE_SECONDS if is_first else _NEXT_MESSAGE_SECONDS
        received = await session.link.receive_messages(1, seconds)
        if not received:
            return None
        # The first message may have crashed the session's previous worker. Service Bus
        # does not count that, so the dead-letter table counts this attempt in advance.
        raw = received[0]
        delivery = read_delivery(
            raw,
            self.subscription.source,
            lost=int(is_first),
            settings=self._settings,
            group=raw.session_id,
        )
        is_suspect = is_first and await self._was_interrupted(delivery)
        return Message(delivery, raw, is_suspect)

    async def _was_interrupted(self, delivery: Delivery) -> bool:
        database = self.sessions  # SQLAlchemy's, not those of Service Bus
        if database is None:
            return False
        try:
            return await self._has_unfinished_attempt(
                database, self.subscription.consumer, delivery
            )
        except Exception:  # processing the message reports a bad key or an outage
            return False

    def _session_of(self, message: _Message) -> _Session:
        for session in self._locked:
            if session.unsettled is message:
                return session
        raise Rejected("the lock on the message's session was lost")

    async def _leave(self, session: _Session) -> None:
        self._locked.remove(session)
        await session.link.close()
