# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Runs a consumer on a delivery, and decides to acknowledge, retry or dead-letter."""

from collections.abc import Generator, Iterable, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext, suppress
from dataclasses import dataclass, field
from functools import partial
from logging import DEBUG, WARNING, Logger
from time import monotonic, perf_counter
from typing import Generic, Protocol, TypeVar

from ..decoding.decoder import Decoder
from ..decoding.delivery import ITEM_HEADER, Delivery
from ..decoding.errors import Undecodable
from ..decoding.items import Item
from ..inbox.definition import Key
from ..sessions.factories_sync import Factory
from ..support.outages import Outage
from ..support.repeats import filter_tracebacks
from ..support.text import printable
from .cancellation import failing_if_cancelled_within
from .counters import REASON_HEADER
from .decisions import NOT_ATTEMPTED, Action, Decision
from .interruptions import announce_attempt
from .rules import Rules
from .sequences import Holdback, combine
from .settings import DeliverySettings
from .stalls import Stalls
from .steps_sync import Attempt, Attempts, Call, Lookup, Observer, Splitter

_K = TypeVar("_K", bound=Key)


class Batching(Protocol[_K]):
    """A consumer that processes many messages in one transaction."""

    def handle_all(
        self, pipeline: "Pipeline[_K]", call: Call[_K], deliveries: Sequence[Delivery]
    ) -> Generator[Decision, None, None]:
        """Yield a decision for each delivery."""
        ...


@dataclass(frozen=True, kw_only=True)
class Pipeline(Generic[_K]):
    """The Dispatcher of an inbox whose keys have the type `_K`.

    A delivery is split into items. For each item, the pipeline reads the key, runs the
    lookups, counts the attempt, runs the consumer, and decides. The mappings have the
    consumers' names in the spec as keys.
    """

    settings: DeliverySettings
    log: Logger
    processed_log: Logger
    decoder: Decoder[_K]
    rules: Rules
    attempts: Attempts[_K]
    splitter: Splitter[_K] | None = None  # None if a delivery is simply one message
    lookups: Sequence[Lookup[_K]] = ()
    batches: Mapping[str, Batching[_K]] | None = None
    observers: Mapping[str, Observer] | None = None
    _outage: Outage = field(init=False)
    _stalls: Stalls = field(init=False)

    def __post_init__(self) -> None:
        filter_tracebacks(self.log)
        object.__setattr__(self, "_outage", Outage(self.log, "database outage"))
        object.__setattr__(self, "_stalls", Stalls(self.log))

    def handle(
        self,
        sessions: Factory,
        consumer: str,
        delivery: Delivery,
        *,
        backfill: bool = False,
    ) -> Decision:
        """Run `consumer` on a delivery, log the outcome, and return the decision."""
        # A webhook's provider may not resend an event, so the log must name each one.
        call = self._call(sessions, consumer, backfill, outage_level=WARNING)
        return self.handle_delivery(call, delivery)

    def handle_all(
        self,
        sessions: Factory,
        consumer: str,
        deliveries: Sequence[Delivery],
        *,
        backfill: bool = False,
    ) -> Generator[Decision, None, None]:
        """Yield a decision for each delivery, using a batch if `consumer` has one."""
        call = self._call(sessions, consumer, backfill, outage_level=DEBUG)
        if self.batches and consumer in self.batches:
            return self.batches[consumer].handle_all(self, call, deliveries)
        return self._handle_each(call, deliveries)

    def has_recorded_end(
        self, sessions: Factory, consumer: str, delivery: Delivery
    ) -> bool:
        """Return whether the last attempt at a redelivery is known to have ended."""
        try:
            return self.attempts.has_recorded_end(sessions, consumer, delivery)
        except Exception:  # handling the delivery reports a bad key or an outage
            return False

    def handle_delivery(self, call: Call[_K], delivery: Delivery) -> Decision:
        """Split a delivery, handle its items, and return one decision for all."""
        if self.splitter is None:
            return self.handle_item(call, self.decoder.item_of(delivery))
        if self.decoder.format.indexes_items:
            delivery = _without_item_index(delivery)
        if self.decoder.runs_user_code:
            announce_attempt(self, partial(self.fail, call, delivery, None))
        try:
            items = self.splitter.split(call, delivery)
        except Exception as error:
            split_error = error  # handled below, so that other errors do not chain it
        else:
            announce_attempt(self, None)
            if isinstance(items, Decision):
                return items
            decision = combine(self._handle_items(call, items), self.settings)
            self.splitter.finish(call, delivery, decision)
            return decision
        announce_attempt(self, None)
        return self.fail(call, delivery, None, split_error)

    def handle_item(self, call: Call[_K], item: Item) -> Decision:
        """Handle one message. With telemetry, this continues its trace."""
        if self.observers:
            return self._attempt_in_span(call, item)
        return self._attempt(call, item)

    def _attempt_in_span(self, call: Call[_K], item: Item) -> Decision:
        with call.observer.span(item.delivery):
            return self._attempt(call, item)

    def _attempt(self, call: Call[_K], item: Item) -> Decision:
        """Read one message's key, count the attempt, run the consumer, and decide."""
        observer = call.observer
        attempt = self.attempts.start(call, item.delivery)
        started = perf_counter()
        key = None
        try:
            try:
                if types := self.decoder.ignored_types(call.consumer, item):
                    observer.record(None, started, "ignored")
                    return _ignore(call, types)
            except Undecodable:
                key = self.decoder.key_of(item)  # it has no type, but may have a key
                raise
            key = self.decoder.key_of(item)
            for lookup in self.lookups:
                key = lookup.run(call, item, key)
            if refusal := attempt.admit(key):
                attempt.call.report_refusal(key, started, refusal)
                return refusal
            announce_attempt(self, partial(self._conclude_error, attempt, key))
            with observer.muted(), failing_if_cancelled_within():
                handled = attempt.consume(key, item)
        except Exception as error:
            observer.record_error(key, started, error)
            ending = self.rules.for_error(error, attempt.number)
        except BaseException as error:  # a cancellation, or a task's time limit
            observer.record_error(key, started, error)
            raise
        else:
            observer.record(key, started, handled.outcome.name.lower())
            ending = self.rules.for_outcome(handled, attempt.number)
        announce_attempt(self, None)
        if ending.action is Action.ACKNOWLEDGE:
            return call.acknowledge(key, ending.reason)
        self._stalls.record(call.consumer, key, ending)
        return attempt.conclude(key, ending)

    def fail(
        self, call: Call[_K], delivery: Delivery, key: _K | None, error: Exception
    ) -> Decision:
        """Decide after an error in splitting or in a batch. No handler runs."""
        attempt = self.attempts.start(call, delivery)
        call.observer.record_error(key, perf_counter(), error)
        return self._conclude_error(attempt, key, error)

    def _conclude_error(
        self, attempt: Attempt[_K], key: _K | None, error: Exception
    ) -> Decision:
        return attempt.conclude(key, self.rules.for_error(error, attempt.number))

    def _call(
        self, sessions: Factory, consumer: str, backfill: bool, outage_level: int
    ) -> Call[_K]:
        observer = self.observers[consumer] if self.observers else _UNOBSERVED
        return Call(
            sessions,
            consumer,
            backfill,
            self.decoder,
            observer,
            self.log,
            self.processed_log,
            self._outage,
            outage_level,
            monotonic(),
        )

    def _handle_each(
        self, call: Call[_K], deliveries: Sequence[Delivery]
    ) -> Generator[Decision, None, None]:
        holdback = Holdback()
        for delivery in deliveries:
            if holdback.applies_to(delivery):
                yield NOT_ATTEMPTED
                continue
            decision = self.handle_delivery(call, delivery)
            holdback.record(delivery, decision)
            yield decision

    def _handle_items(self, call: Call[_K], items: Sequence[Item]) -> list[Decision]:
        """Run the consumer on the items of one delivery, until one stops the rest."""
        decisions: list[Decision] = []
        keyless: list[Item] = []
        for item in items:
            with suppress(Exception):  # `handle_item` reports it
                if len(items) > 1 and call.lacks_key(item):
                    keyless.append(item)
                    continue
            decision = self.handle_item(call, item)
            decisions.append(decision)
            is_ordered = item.delivery.envelope.group is not None
            # Only a retry brings the rest back, and a dead item never causes one.
            if decision.is_retry and (decision.is_outage or is_ordered):
                break
        # These wait for the last attempt, or each attempt would dead-letter them again.
        if not any(decision.is_retry for decision in decisions):
            for item in keyless:
                decision = self.handle_item(call, item)
                decisions.append(decision)
                if decision.is_retry:
                    break
        return decisions


def _ignore(call: Call[_K], types: Sequence[str]) -> Decision:
    """Acknowledge a message without reading its key or using the database."""
    action, reason = Action.ACKNOWLEDGE, "ignored"
    names = printable(", ".join(types))
    call.log.info("%s, type %s: %s: %s", call.consumer, names, reason, action.value)
    return Decision(action, 0, {REASON_HEADER: reason})


def _without_item_index(delivery: Delivery) -> Delivery:
    """Drop an index from the sender, which would make a replay skip the other items."""
    headers = dict(delivery.headers)
    headers.pop(ITEM_HEADER, None)
    return delivery.with_headers(headers)


class Unobserved:
    """The observer of an inbox without telemetry."""

    def record(self, key: object, started: float, outcome: str) -> None:
        pass

    def record_error(self, key: object, started: float, error: BaseException) -> None:
        pass

    def span(self, delivery: Delivery) -> AbstractContextManager[None]:
        return nullcontext()

    def batch_span(
        self, messages: Iterable[tuple[object, Delivery]]
    ) -> AbstractContextManager[None]:
        return nullcontext()

    def muted(self) -> AbstractContextManager[None]:
        return nullcontext()


_UNOBSERVED: Observer = Unobserved()
