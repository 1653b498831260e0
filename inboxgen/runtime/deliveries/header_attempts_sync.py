# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Counts failures in a message's headers. The broker keeps the dead letters.

A failed message is retried, and dead-lettered at `max_failures`. Transient database
errors do not count toward that limit. Except in an outage, `max_retry_age` applies.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from logging import ERROR, INFO
from time import time
from typing import Generic, TypeVar

from ..decoding.delivery import Delivery
from ..decoding.errors import Undecodable
from ..decoding.items import Item
from ..inbox.definition import Key
from ..sessions.factories_sync import Factory
from ..support.text import printable
from .counters import (
    ATTEMPTS_HEADER,
    FAILURES_HEADER,
    FIRST_FAILURE_HEADER,
    REASON_HEADER,
    attempts_of,
    failures_of,
    read_counter,
)
from .decisions import Action, Decision
from .rules import Ending, Handled
from .steps_sync import AppSessions, Call

_K = TypeVar("_K", bound=Key)


class PoisonMessage(Undecodable):
    """The message reached the limit because workers stopped while processing it."""


@dataclass(frozen=True)
class HeaderAttempts(Generic[_K]):
    """The consumers of an inbox without a dead-letter table, and their limits."""

    consumers: Mapping[str, Callable[[AppSessions, _K, Item], Handled]]
    max_failures: int
    max_retry_age: int  # seconds; limits the failures that are not counted

    def start(self, call: Call[_K], delivery: Delivery) -> "HeaderAttempt[_K]":
        """Return the next attempt at a message."""
        return HeaderAttempt(self, call, delivery)

    def has_recorded_end(
        self, sessions: Factory, consumer: str, delivery: Delivery
    ) -> bool:
        """Return False, because a crash leaves the headers as they were."""
        return False

    def reject_poison(self, failures: int) -> None:
        """Raise PoisonMessage if a message with so many failures must not run."""
        if failures >= self.max_failures:
            # If the last attempt had raised, it would have dead-lettered the message.
            raise PoisonMessage(
                f"{failures} deliveries did not finish "
                f"(the limit is {self.max_failures}). "
                "Check whether this message crashes the worker or makes it time out."
            )


class HeaderAttempt(Generic[_K]):
    """An attempt whose decision carries the counts for the next one."""

    def __init__(
        self, attempts: HeaderAttempts[_K], call: Call[_K], delivery: Delivery
    ) -> None:
        self.call = call
        self.number = attempts_of(delivery) + 1
        self._attempts = attempts
        self._delivery = delivery
        self._failures = failures_of(delivery)
        self._first_failure = read_counter(delivery, FIRST_FAILURE_HEADER)

    def admit(self, key: _K) -> None:
        """Raise PoisonMessage if the earlier attempts never finished."""
        self._attempts.reject_poison(self._failures)

    def consume(self, key: _K, item: Item) -> Handled:
        """Decode the message, and run the consumer."""
        deliver = self._attempts.consumers[self.call.consumer]
        return deliver(self.call.sessions, key, item)

    def conclude(self, key: _K | None, ending: Ending) -> Decision:
        """Count and log the ending."""
        error = ending.error
        attempt = f"attempt {self.number}"
        if error is None:
            self.call.report(INFO, key, ending, attempt)
        else:
            if ending.action is Action.RETRY:
                limit = self._attempts.max_failures
                attempt = f"attempt {self._failures + 1} of {limit}"
            ending = self._count(ending)
            is_expected = ending.action is Action.BACK_OFF or isinstance(
                error, Undecodable
            )
            trace = None if is_expected else error
            self.call.report(ERROR, key, ending, attempt, trace)
        headers = self._headers(ending)
        return Decision(ending.action, ending.delay, headers, ending.is_outage)

    def _count(self, ending: Ending) -> Ending:
        """Count an error, and turn it into a dead letter at a limit."""
        max_failures = self._attempts.max_failures
        if ending.action is Action.RETRY:
            self._failures += 1
            if self._failures >= max_failures:
                return ending._replace(action=Action.DEAD_LETTER)
        elif ending.action is Action.BACK_OFF and not ending.is_outage:
            self._first_failure = self._first_failure or int(time())
            is_old = time() - self._first_failure > self._attempts.max_retry_age
            # Age alone is not enough: the workers may have been stopped for that long.
            if is_old and self.number >= max_failures:
                reason = f"still failing after max_retry_age: {ending.reason}"
                return ending._replace(action=Action.DEAD_LETTER, reason=reason)
        return ending

    def _headers(self, ending: Ending) -> dict[str, object]:
        attempts, failures, first_failure = (
            self.number,
            self._failures,
            self._first_failure,
        )
        if ending.action is Action.DEAD_LETTER:
            # Reset the counters, so that a republished dead letter is retried in full.
            attempts = failures = first_failure = 0
        headers: dict[str, object] = {
            ATTEMPTS_HEADER: attempts,
            FAILURES_HEADER: failures,
            REASON_HEADER: printable(ending.reason),
        }
        if first_failure or FIRST_FAILURE_HEADER in self._delivery.headers:
            headers[FIRST_FAILURE_HEADER] = first_failure
        return headers


@dataclass(frozen=True)
class HeaderSplitter(Generic[_K]):
    """Splits a delivery, unless the user's decoder may be what crashes the workers."""

    attempts: HeaderAttempts[_K]

    def split(self, call: Call[_K], delivery: Delivery) -> Sequence[Item]:
        """Return the items, or raise Undecodable."""
        if call.decoder.runs_user_code:
            self.attempts.reject_poison(failures_of(delivery))
        return call.decoder.items_of(delivery)

    def finish(self, call: Call[_K], delivery: Delivery, decision: Decision) -> None:
        """Do nothing, because nothing was stored."""
