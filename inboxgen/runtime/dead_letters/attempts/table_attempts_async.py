"""Counts failures in the dead-letter table, which also keeps the messages.

A failed message is stored in the table, and retried until it is dead.
"""

from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass
from logging import ERROR, INFO
from typing import Generic, TypeVar

from ...decoding.delivery import Delivery
from ...decoding.items import Item
from ...deliveries.counters import (
    ATTEMPTS_HEADER,
    REASON_HEADER,
    UNREVERTED_HEADER,
    attempts_of,
    read_counter,
)
from ...deliveries.decisions import LEFT_TO_OTHER_COPIES, Action, Decision
from ...deliveries.rules import Ending, Handled
from ...deliveries.steps_async import AppSessions, Call
from ...inbox.definition import Key
from ...sessions.factories_async import Factory
from ...support.text import describe, printable
from ..failure import Failure, Noted, Unfinished
from . import unfinished_async as unfinished
from .failures_async import Failures

_K = TypeVar("_K", bound=Key)


@dataclass(frozen=True)
class TableAttempts(Generic[_K]):
    """The consumers of an inbox with a dead-letter table."""

    consumers: Mapping[
        str, Callable[[AppSessions, _K, Item, Noted | None], Awaitable[Handled]]
    ]
    failures: Failures[_K]
    # Whether a framework receives the decisions, instead of the `run` command.
    in_framework: bool = False

    def start(self, call: Call[_K], delivery: Delivery) -> "TableAttempt[_K]":
        """Return the next attempt at a message."""
        return TableAttempt(self, call, delivery)

    async def has_recorded_end(
        self, sessions: Factory, consumer: str, delivery: Delivery
    ) -> bool:
        """Return whether the table shows that the last attempt has ended."""
        return await unfinished.has_recorded_end(
            self.failures, sessions, consumer, delivery
        )

    @property
    def action_when_stored(self) -> Action:
        """The action for a message that is dead-lettered in the table."""
        if self.in_framework:
            # Reporting it as a success would start any tasks that depend on it.
            return Action.DEAD_LETTER
        return Action.ACKNOWLEDGE  # the broker can discard its copy

    def refusal(self, noted: Failure) -> Decision | None:
        """Return the decision for a message that gets no further attempt."""
        if isinstance(noted, Unfinished) and self.in_framework:
            return LEFT_TO_OTHER_COPIES
        if noted.exhausted and not self.in_framework:
            return _leave_to_broker("too many failed deliveries")
        return Decision(self.action_when_stored, 0, {}) if noted.dead else None


class TableAttempt(Generic[_K]):
    """An attempt that is counted in advance if the previous one may have crashed."""

    _skips_dead = False  # see Failures.note_delivery()

    def __init__(
        self, attempts: TableAttempts[_K], call: Call[_K], delivery: Delivery
    ) -> None:
        self.call = call
        self.number = attempts_of(delivery) + 1
        self._attempts = attempts
        self._delivery = delivery
        self._noted: Failure | None = None
        # A crash since then would have raised the number, and must stay counted.
        unreverted = read_counter(delivery, UNREVERTED_HEADER)
        self._is_unreverted = 0 < unreverted == self.number - 1

    async def admit(self, key: _K) -> Decision | None:
        """Count a redelivery, and return the decision if it is past the limit."""
        if self.number <= 1:
            return None
        self._noted = await self._note(key)
        return self._attempts.refusal(self._noted)

    async def _note(self, key: _K) -> Failure:
        body, headers, _ = self._delivery
        noted = await self._failures(has_ended=False).note_delivery(
            self.call.sessions,
            self.call.consumer,
            key,
            body,
            headers,
            revert_previous=self._is_unreverted,
            skips_dead=self._skips_dead,
        )
        self._is_unreverted = False
        return noted

    def _failures(self, *, has_ended: bool) -> Failures[_K]:
        """Return what counts this attempt, in advance or after its end."""
        return self._attempts.failures

    def consume(self, key: _K, item: Item) -> Awaitable[Handled]:
        """Decode the message, and run the consumer."""
        deliver = self._attempts.consumers[self.call.consumer]
        return deliver(self.call.sessions, key, item, self._noted)

    async def conclude(self, key: _K | None, ending: Ending) -> Decision:
        """Store a message that was not processed, and log the ending."""
        level = INFO if ending.error is None else ERROR
        trace = ending.error if ending.action is Action.RETRY else None
        try:
            failure = await self._record(key, ending)
        except Exception as error:
            ending = self._leave_unstored(ending, error)
            self.call.report(ERROR, key, ending, self._describe_uncounted(), trace)
            return self._decision(ending)._replace(is_unstored=True)
        attempt = self._describe(ending, failure)
        if failure.exhausted and self._attempts.in_framework:
            # There is nowhere else to keep it.
            ending = ending._replace(action=Action.RETRY)
        elif failure.dead or failure.exhausted:
            ending = ending._replace(action=Action.DEAD_LETTER)
            self.call.report(ERROR, key, ending, attempt, trace)
            if failure.exhausted:
                return _leave_to_broker(ending.reason)
            action = self._attempts.action_when_stored
            return self._decision(ending._replace(action=action))
        self.call.report(level, key, ending, attempt, trace)
        return self._decision(ending)

    def _describe(self, ending: Ending, failure: Failure) -> str:
        """Number the attempt for the log, with the limit if that applies to it."""
        if ending.action is Action.DEAD_LETTER:
            return f"attempt {failure.attempts}"
        if ending.action is Action.RETRY and ending.error is not None:
            limit = self._attempts.failures.max_failures
            return f"attempt {failure.attempts} of {limit}"
        return self._describe_uncounted()

    def _describe_uncounted(self) -> str:
        if self._attempts.failures.keeps_unfinished:
            return "not counted"  # a webhook's request has no delivery count
        return f"attempt {self.number}"

    async def _record(self, key: _K | None, ending: Ending) -> Failure:
        body, headers, _ = self._delivery
        return await self._failures(has_ended=True).record_failure(
            self.call.sessions,
            self.call.consumer,
            key,
            body,
            headers,
            ending.cause,
            was_noted=self._noted is not None,
            logs_dead_letter=False,
        )

    def _leave_unstored(self, ending: Ending, error: Exception) -> Ending:
        """Keep a message with the broker, because `error` prevented storing it."""
        is_own_failure = (
            ending.error is not None and ending.action is not Action.BACK_OFF
        )
        self._is_unreverted |= self._noted is not None and not is_own_failure
        reason = ending.reason
        if not ending.is_unavailable and not reason.startswith(describe(error)):
            reason = f"{reason}; {describe(error)}"
        return ending._replace(
            action=Action.BACK_OFF,
            reason=reason,
            is_outage=self._attempts.failures.causes.is_transient(error),
        )

    def _decision(self, ending: Ending) -> Decision:
        headers: dict[str, object] = {
            ATTEMPTS_HEADER: self.number,
            REASON_HEADER: printable(ending.reason),
        }
        if self._is_unreverted:
            headers[UNREVERTED_HEADER] = self.number
        return Decision(ending.action, ending.delay, headers, ending.is_outage)


def _leave_to_broker(reason: str) -> Decision:
    """Send a message that the table cannot hold to the broker's dead letters."""
    reason = printable(f"too large for the dead-letter table: {reason}")
    return Decision(Action.DEAD_LETTER, 0, {ATTEMPTS_HEADER: 0, REASON_HEADER: reason})
