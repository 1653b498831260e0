"""Gives the worker the requests that the routes have stored, as a broker would."""

from collections.abc import Callable, Sequence
from functools import partial
from random import uniform
from typing import TypeVar

from sqlalchemy import Connection

from ...dead_letters.status import IN_FLIGHT, RETRYING
from ...dead_letters.writes_async import write_with_retries
from ...deliveries.counters import REASON_HEADER, attempts_of
from ...deliveries.decisions import Decision
from ...sessions.factories_async import open_session
from ...support.text import printable
from ...worker import flavor_async as tasks
from ...worker.protocol import Message, Subscription
from ...worker.receiver_async import Receiver
from .earlier_failures import EarlierFailures
from .polls import Polls
from .table import LEASE_SECONDS, MAX_BYTES, Lease, RequestQueue
from .tenancy import explain_difference, stored_tenancy, tenancy_of

_R = TypeVar("_R")

# This lets requests accumulate, so that they share the transactions that lease and
# delete them. It doubles after each empty poll, up to the worker's own timeout.
_SHORTEST_PAUSE_SECONDS = 0.1


class RequestReceiver(Receiver[Lease]):
    """Leases one consumer's stored requests. It keeps no connection."""

    default_prefetch = 50
    renew_seconds = LEASE_SECONDS / 4
    records_attempts = True
    releases_cheaply = True
    retries_in_database = True

    def __init__(
        self, queue: RequestQueue, failures: EarlierFailures, subscription: Subscription
    ) -> None:
        super().__init__(subscription)
        self._queue = queue
        self._failures = failures
        self._consumer = subscription.consumer
        self._polls = Polls(queue, self._consumer)
        self._pause_seconds = 0.0

    @property
    def shared_resource(self) -> str:
        """The requests of this consumer."""
        return f"the requests of {self._consumer}"

    async def open(self) -> None:
        """Fail if the table cannot be read."""
        await self._write(partial(self._queue.lateness, consumer=self._consumer))

    async def receive(self, limit: int, timeout: float) -> list[Message[Lease]]:
        """Lease requests, after a pause if the previous call left none."""
        if pause := min(self._pause_seconds, timeout):
            await tasks.sleep(pause * uniform(0.5, 1))
        messages = await self._write(partial(self._take, limit=limit))
        size = sum(len(message.delivery.body) for message in messages)
        if len(messages) == limit or size >= MAX_BYTES:
            self._pause_seconds = 0
        elif messages:
            self._pause_seconds = _SHORTEST_PAUSE_SECONDS
        else:
            self._pause_seconds = max(2 * pause, _SHORTEST_PAUSE_SECONDS)
        messages = await self._without_other_tenants(messages)
        await self._recognize_resends(messages)
        return messages

    async def is_empty(self) -> bool:
        """Return whether no request is due."""
        read = partial(self._queue.lateness, consumer=self._consumer)
        return not await self._write(read)

    async def acknowledge(self, messages: Sequence[Message[Lease]]) -> None:
        """Delete the requests."""
        await self._write(partial(self._queue.remove, leases=_leases(messages)))

    async def retry(self, message: Message[Lease], decision: Decision) -> None:
        """Make the request due after the delay."""
        await self._postpone([message.raw], decision.delay, RETRYING)

    async def dead_letter(self, message: Message[Lease], decision: Decision) -> None:
        """Keep the request's own row, because the event was too large for a second."""
        error = str(decision.headers[REASON_HEADER])
        await self._write(partial(self._queue.give_up, lease=message.raw, error=error))

    async def release(self, messages: Sequence[Message[Lease]]) -> None:
        """End the leases."""
        await self._write(partial(self._queue.release, leases=_leases(messages)))

    async def renew(self, messages: Sequence[Message[Lease]]) -> None:
        """Extend the leases."""
        await self._postpone(_leases(messages), LEASE_SECONDS, IN_FLIGHT)

    async def close(self) -> None:
        """Do nothing, because the sessions belong to the command."""

    def _take(self, connection: Connection, limit: int) -> list[Message[Lease]]:
        return self._polls.take(connection, limit)

    async def _without_other_tenants(
        self, messages: list[Message[Lease]]
    ) -> list[Message[Lease]]:
        """Make each request a dead letter whose route had a tenant that this lacks."""
        if not any(stored_tenancy(message.delivery) for message in messages):
            return messages
        assert self.sessions is not None
        letters = self._queue.letters
        async with open_session(letters.inbox, self.sessions) as session:
            own = tenancy_of(letters, session.sync_session)
        usable: list[Message[Lease]] = []
        for message in messages:
            if error := explain_difference(message.delivery, own):
                await self._reject(message, error)
            else:
                usable.append(message)
        return usable

    async def _reject(self, message: Message[Lease], error: str) -> None:
        await self._write(partial(self._queue.give_up, lease=message.raw, error=error))
        log = self.subscription.worker.log
        log.error("%s: dead-lettered: %s", self._consumer, printable(error))

    async def _recognize_resends(self, messages: Sequence[Message[Lease]]) -> None:
        """Treat a failed event's resend as a retry, whose success clears its row."""
        new = [message for message in messages if not attempts_of(message.delivery)]
        if not new:
            return
        deliveries = [message.delivery for message in new]
        have_failed = await self._write(
            partial(self._failures.find, consumer=self._consumer, deliveries=deliveries)
        )
        for message, has_failed in zip(new, have_failed, strict=True):
            if has_failed:
                message.delivery = message.delivery._replace(lost=1)

    async def _postpone(
        self, leases: Sequence[Lease], seconds: float, reason: str
    ) -> None:
        places = await self._write(
            partial(self._queue.postpone, leases=leases, seconds=seconds, reason=reason)
        )
        for lease, place in zip(leases, places, strict=True):
            lease.current = place  # only now, because the transaction can restart

    async def _write(self, write: Callable[[Connection], _R]) -> _R:
        assert self.sessions is not None
        return await write_with_retries(self._queue.letters.inbox, self.sessions, write)


def _leases(messages: Sequence[Message[Lease]]) -> list[Lease]:
    return [message.raw for message in messages]
