"""Counts a webhook's attempts, including those at an event that is already dead."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from sys import maxsize
from typing import TypeVar

from sqlalchemy import Connection

from ..application.tenant_names import expecting_tenants
from ..dead_letters.attempts.failures_async import Failures
from ..dead_letters.attempts.table_attempts_async import TableAttempt, TableAttempts
from ..dead_letters.failure import Failure, Unfinished
from ..dead_letters.status import WORKER_CRASHED
from ..dead_letters.writes_async import write_with_retries
from ..decoding.delivery import Delivery
from ..decoding.items import Item
from ..deliveries.decisions import Action
from ..deliveries.rules import Ending, Handled
from ..deliveries.steps_async import Call
from ..inbox.definition import Key
from .resends import Resend, Resends

_K = TypeVar("_K", bound=Key)
_R = TypeVar("_R")


@dataclass(frozen=True, kw_only=True)
class WebhookAttempts(TableAttempts[_K]):
    """The consumers of a webhook with a dead-letter table."""

    resends: Resends
    in_framework: bool = True

    def start(self, call: Call[_K], delivery: Delivery) -> TableAttempt[_K]:
        """Return the next attempt at an event."""
        return _WebhookAttempt(self, call, delivery)


class _WebhookAttempt(TableAttempt[_K]):
    """An attempt for which `Resends`, not the count, decides about a dead event.

    With a worker, each copy of an event has its own request and delays, but all add to
    one count. So the limit applies only to a request that has had that many attempts.
    """

    _skips_dead = True

    def __init__(
        self, attempts: WebhookAttempts[_K], call: Call[_K], delivery: Delivery
    ) -> None:
        super().__init__(attempts, call, delivery)
        self._resends = attempts.resends
        self._admitted: Resend | None = None
        # Among its request's attempts. A resend's number starts at 2, and stays ahead.
        leases = delivery.envelope.delivery_count
        self._own_number = min(self.number - delivery.lost, leases)
        self._limit = attempts.failures.max_failures

    async def consume(self, key: _K, item: Item) -> Handled:
        """Decode the message, and run the consumer."""
        with expecting_tenants(self._delivery.headers):
            return await super().consume(key, item)

    def _failures(self, *, has_ended: bool) -> Failures[_K]:
        ended_attempts = self._own_number if has_ended else self._own_number - 1
        if self._attempts.in_framework or ended_attempts >= self._limit:
            return self._attempts.failures
        return replace(self._attempts.failures, max_failures=maxsize)

    async def _note(self, key: _K) -> Failure:
        noted = await super()._note(key)
        if not noted.dead:
            return noted
        resend = await self._write(partial(self._resends.admit, identity=noted.letter))
        if resend is None:  # It has just been processed or dropped.
            return await self._note(key)
        self.call = self.call._replace(advice=resend.advice)
        if resend.may_run:
            self._admitted = resend
            return Failure(noted.attempts + 1, False, noted.letter)
        if resend.reason == WORKER_CRASHED:
            return Unfinished(*noted)
        return Failure(*noted)

    async def _record(self, key: _K | None, ending: Ending) -> Failure:
        if resend := self._admitted:
            await self._write(partial(self._resends.revert_crash, resend=resend))
        return await super()._record(key, ending)

    def _describe(self, ending: Ending, failure: Failure) -> str:
        if self._admitted:  # `max_failures` does not apply
            return f"attempt {failure.attempts}"
        has_failed = ending.action is Action.RETRY and ending.error is not None
        if has_failed and not self._attempts.in_framework:
            return f"attempt {min(self._own_number, failure.attempts)} of {self._limit}"
        return super()._describe(ending, failure)

    async def _write(self, write: Callable[[Connection], _R]) -> _R:
        inbox = self._attempts.failures.letters.inbox
        return await write_with_retries(inbox, self.call.sessions, write)
