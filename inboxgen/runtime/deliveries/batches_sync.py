# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Handles several deliveries of one consumer, in one transaction where possible."""

from collections.abc import Callable, Generator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from time import perf_counter
from typing import Generic, NamedTuple, TypeVar

from ..application.tenant_names import expecting_tenants
from ..batches import Failed, MarkersCommitted
from ..claims.errors import AtomicityError
from ..decoding.delivery import Delivery
from ..decoding.items import Item
from ..inbox.definition import Key
from ..support.text import describe
from .cancellation import failing_if_cancelled_within
from .counters import attempts_of
from .decisions import NOT_ATTEMPTED, Action, Decision
from .pipeline_sync import Pipeline
from .rules import Handled
from .sequences import Holdback, combine
from .steps_sync import AppSessions, Call

_K = TypeVar("_K", bound=Key)
_M = TypeVar("_M")


@dataclass
class _Part(Generic[_K]):
    """An item or an unsplit delivery, and what the batch did with it."""

    delivery: Delivery
    item: Item | None = None  # None if it cannot join the batch
    decision: Decision | None = None
    permanent_failure: tuple[_K, Exception] | None = None

    @property
    def group(self) -> str | None:
        return self.delivery.envelope.group


class _Member(NamedTuple, Generic[_K, _M]):
    """A decoded message in the batch."""

    part: _Part[_K]
    key: _K
    message: _M


@dataclass(frozen=True)
class BatchConsumer(Generic[_K, _M]):
    """The functions of a consumer that processes many messages in one transaction."""

    decode: Callable[[Item], _M]
    # Also takes the group of each message.
    consume: Callable[
        [AppSessions, Sequence[tuple[_K, _M]], Sequence[str | None]],
        Sequence[Handled | Failed],
    ]
    add_extra_values: Callable[[_K, Item], _K] | None = None

    def handle_all(
        self, pipeline: Pipeline[_K], call: Call[_K], deliveries: Sequence[Delivery]
    ) -> Generator[Decision, None, None]:
        """Run the batch, and yield a decision for each delivery.

        Redeliveries, and messages that the batch did not finish, are handled singly
        when their decision is requested.
        """
        split = [_split(pipeline, call, delivery) for delivery in deliveries]
        all_parts = [part for parts in split for part in parts]
        if len(all_parts) > 1:
            self._run(pipeline, call, self._choose(pipeline, call, all_parts))

        holdback = Holdback()
        for parts in split:
            decisions: list[Decision] = []
            for part in parts:
                if part.decision:
                    decision = part.decision
                elif holdback.applies_to(part.delivery):
                    decision = NOT_ATTEMPTED
                else:
                    decision = _handle_singly(pipeline, call, part)
                holdback.record(part.delivery, decision)
                decisions.append(decision)
            yield combine(decisions, pipeline.settings)

    def _choose(
        self, pipeline: Pipeline[_K], call: Call[_K], parts: Sequence[_Part[_K]]
    ) -> list[_Member[_K, _M]]:
        """Decode the parts that can join the batch."""
        decoder = call.decoder
        members: list[_Member[_K, _M]] = []
        blocked: set[str] = set()
        for part in parts:
            if (item := part.item) and part.group not in blocked:
                with suppress(Exception):  # `handle_item` reports it later
                    if decoder.ignored_types(call.consumer, item):
                        continue
                    if not _needs_lookup(pipeline, call, item):
                        key = decoder.key_of(item)
                        message = self.decode(item)
                        if self.add_extra_values:
                            key = self.add_extra_values(key, item)
                        members.append(_Member(part, key, message))
                        # A handler can modify its message, so a retry decodes it again.
                        part.item = decoder.item_of(part.delivery)
                        continue
            if part.group is not None:
                # The batch runs first, and must not overtake this part.
                blocked.add(part.group)
        return members

    def _run(
        self, pipeline: Pipeline[_K], call: Call[_K], members: Sequence[_Member[_K, _M]]
    ) -> None:
        """Run the batch, and record its results in the parts."""
        started = perf_counter()
        with call.observer.muted():
            results = self._consume(call, members)
        failed: list[tuple[_Part[_K], _K, Exception]] = []
        for (part, key, _), result in results:
            if isinstance(result, Failed):
                failed.append((part, key, result.error))
            elif (
                pipeline.rules.action_for_outcome(result.outcome) is Action.ACKNOWLEDGE
            ):
                call.observer.record(key, started, result.outcome.name.lower())
                part.decision = call.acknowledge(key, result.outcome.value)
        for part, key, error in failed:
            if isinstance(error, AtomicityError):
                # A retry could find a marker that has no effect. Record all of these
                # messages now, because the worker may stop after any decision.
                part.decision = pipeline.fail(call, part.delivery, key, error)
            elif isinstance(error, pipeline.rules.causes.permanent_failure):
                part.permanent_failure = (key, error)

    def _consume(
        self, call: Call[_K], members: Sequence[_Member[_K, _M]]
    ) -> list[tuple[_Member[_K, _M], Handled | Failed]]:
        """Return the results. A message without a result must be retried."""
        messages = [(member.key, member.message) for member in members]
        groups = [member.part.group for member in members]
        decoded = ((member.message, member.part.delivery) for member in members)
        try:
            with (
                call.observer.batch_span(decoded),
                failing_if_cancelled_within(),
                expecting_tenants(
                    *(member.part.delivery.headers for member in members)
                ),
            ):
                results = self.consume(call.sessions, messages, groups)
            return list(zip(members, results, strict=True))
        except MarkersCommitted as error:
            committed = [member for member in members if member.key in error.keys]
            return [(member, Failed(error)) for member in committed]
        except Exception as error:
            call.log.warning(
                "%s: batch failed, retrying each message: %s",
                call.consumer,
                describe(error),
            )
            return []


def _split(
    pipeline: Pipeline[_K], call: Call[_K], delivery: Delivery
) -> list[_Part[_K]]:
    """Return the items of a first delivery, or else the delivery itself."""
    if attempts_of(delivery):
        return [_Part(delivery)]
    if pipeline.splitter is None:
        return [_Part(delivery, call.decoder.item_of(delivery))]
    with suppress(Exception):  # `handle_delivery` reports it later
        items = call.decoder.items_of(delivery)
        if items and not any(map(call.lacks_key, items)):
            return [_Part(item.delivery, item) for item in items]
    return [_Part(delivery)]


def _needs_lookup(pipeline: Pipeline[_K], call: Call[_K], item: Item) -> bool:
    return any(lookup.applies_to(call, item) for lookup in pipeline.lookups)


def _handle_singly(pipeline: Pipeline[_K], call: Call[_K], part: _Part[_K]) -> Decision:
    if part.permanent_failure:
        return pipeline.fail(call, part.delivery, *part.permanent_failure)
    if part.item:
        return pipeline.handle_item(call, part.item)
    return pipeline.handle_delivery(call, part.delivery)
