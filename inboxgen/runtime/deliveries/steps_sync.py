# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""The steps of a pipeline that depend on the spec. The generated code chooses them."""

from collections.abc import Iterable, Sequence
from contextlib import AbstractContextManager
from logging import ERROR, INFO, WARNING, Logger
from typing import Any, Generic, NamedTuple, Protocol, TypeAlias, TypeVar

from ..decoding.decoder import Decoder
from ..decoding.delivery import Delivery
from ..decoding.errors import Undecodable
from ..decoding.items import Item
from ..external_effects.claim_notes import claim_note
from ..inbox.definition import Key
from ..sessions.factories_sync import Factory
from ..support.outages import Outage
from ..support.text import printable
from .counters import REASON_HEADER
from .decisions import LEFT_TO_OTHER_COPIES, Action, Decision
from .rules import Ending, Handled

_K = TypeVar("_K", bound=Key)
_LINE = "%s, %s: %s: %s"  # the consumer, the key, the reason and the result

# The generated `Sessions`: a Factory that may have to return the application's class.
# A transport's entry point requires it, and the pipeline only passes it on.
AppSessions: TypeAlias = Any


class Observer(Protocol):
    """Records the outcome of each message. See telemetry/telemetry.py."""

    def record(self, key: object, started: float, outcome: str) -> None:
        """Record an outcome. `started` is a value of perf_counter()."""
        ...

    def record_error(self, key: object, started: float, error: BaseException) -> None:
        """Record a delivery that raised `error`."""
        ...

    def span(self, delivery: Delivery) -> AbstractContextManager[None]:
        """Run a block in a message's trace."""
        ...

    def batch_span(
        self, messages: Iterable[tuple[object, Delivery]]
    ) -> AbstractContextManager[None]:
        """Run a block in a span that links to the traces of the decoded messages."""
        ...

    def muted(self) -> AbstractContextManager[None]:
        """Keep the consumer from recording an outcome, which may not be final."""
        ...


class Call(NamedTuple, Generic[_K]):
    """One request of a transport, with what every step needs to serve it."""

    sessions: Factory
    consumer: str  # the name in the spec
    backfill: bool
    decoder: Decoder[_K]
    observer: Observer
    log: Logger
    processed_log: Logger
    outage: Outage  # of the database
    outage_level: int  # of the lines for further retries during that outage
    started: float  # a value of monotonic()
    advice: str = ""  # what an operator can do if the message stays a dead letter

    def lacks_key(self, item: Item) -> bool:
        """Return whether the item will be dead-lettered without a key."""
        if self.ignores(item):
            return False
        try:
            self.decoder.key_of(item)
        except Undecodable:
            return True
        return False

    def ignores(self, item: Item) -> bool:
        """Return whether the item has a type, and the consumer ignores it."""
        try:
            return bool(self.decoder.ignored_types(self.consumer, item))
        except Undecodable:
            return False

    def acknowledge(self, key: _K | None, reason: str) -> Decision:
        """Log a message that is finished, and so needs no counters or delay."""
        self.outage.record_success(started=self.started)
        is_applied = reason == "processed"
        # The record still goes to `log`, so that the application's filters apply.
        is_muted = is_applied and not self.processed_log.isEnabledFor(INFO)
        if self.log.isEnabledFor(INFO) and not is_muted:
            details = (self.consumer, printable(key), reason, Action.ACKNOWLEDGE.value)
            self.log.info(_LINE, *details)
        headers: dict[str, object] = {REASON_HEADER: reason}
        return Decision(Action.ACKNOWLEDGE, 0, headers, is_applied=is_applied)

    def report_refusal(self, key: _K | None, started: float, refusal: Decision) -> None:
        """Log and record a delivery that gets no attempt. A decoder's has no `key`."""
        subject = f"{self.consumer}, {printable(key)}"
        if key is None:
            subject = f"{self.consumer}: decoding never finished"
        if refusal is LEFT_TO_OTHER_COPIES:
            self.observer.record(key, started, "in_progress")
            level = WARNING
            result = (
                "stored, and left to the copies that are running. If they have "
                "crashed, `dead-letters check` reports it"
            )
        else:
            self.observer.record(key, started, "failed")
            level = ERROR
            result = "dead-lettered without another attempt"
        self.log.log(level, "%s: %s", subject, self._with_advice(result))

    def report(
        self,
        level: int,
        key: _K | None,
        ending: Ending,
        attempt: str,
        trace: Exception | None = None,
    ) -> None:
        """Log a retry or a dead letter, with the traceback of `trace`."""
        reason = ending.reason
        result = f"{ending.consequence} ({attempt})"
        if ending.action is Action.DEAD_LETTER:
            result = self._with_advice(result)
        elif note := claim_note(ending.error, self.log, self.consumer):
            if ending.is_retried:
                result = f"will be redelivered {ending.retry_time} ({attempt})"
            result = f"{note}; {result}"
        details = (self.consumer, printable(key), reason, result)
        if ending.is_unavailable and ending.action is Action.BACK_OFF:
            line = _LINE % details
            if self.outage.record_failure(line, reason=reason, started=self.started):
                return
            level = self.outage_level
        elif trace is not None and not ending.is_outage:
            # The handler has run, so the claim has reached the database.
            self.outage.record_success(started=self.started)
        self.log.log(level, _LINE, *details, exc_info=trace, stacklevel=2)

    def _with_advice(self, result: str) -> str:
        return f"{result}. {self.advice}" if self.advice else result


class Attempt(Protocol[_K]):
    """One attempt at one message. It counts the failures, and applies the limits."""

    call: Call[_K]
    number: int  # 1 for a first delivery

    def admit(self, key: _K) -> Decision | None:
        """Raise, or return the final decision, if the handler must not run."""
        ...

    def consume(self, key: _K, item: Item) -> Handled:
        """Decode the message, and run the consumer."""
        ...

    def conclude(self, key: _K | None, ending: Ending) -> Decision:
        """Count and log a failure. `key` is None if it could not be read."""
        ...


class Attempts(Protocol[_K]):
    """Starts attempts. See `HeaderAttempts` and `TableAttempts`."""

    def start(self, call: Call[_K], delivery: Delivery) -> Attempt[_K]:
        """Return the next attempt at a message."""
        ...

    def has_recorded_end(
        self, sessions: Factory, consumer: str, delivery: Delivery
    ) -> bool:
        """Return whether the last attempt at a delivery is known to have ended."""
        ...


class Splitter(Protocol[_K]):
    """Finds a delivery's messages, which can fail or crash before any key is known."""

    def split(self, call: Call[_K], delivery: Delivery) -> Sequence[Item] | Decision:
        """Return the items, or the final decision if decoding must not be tried."""
        ...

    def finish(self, call: Call[_K], delivery: Delivery, decision: Decision) -> None:
        """Clean up after the items have been handled."""
        ...


class Lookup(Protocol[_K]):
    """A search for markers before the handler runs."""

    def applies_to(self, call: Call[_K], item: Item) -> bool:
        """Return whether the message needs the search, and so cannot join a batch."""
        ...

    def run(self, call: Call[_K], item: Item, key: _K) -> _K:
        """Search if necessary, and return the key under which to claim the message."""
        ...
