"""Processes the messages of an SQS event, and reports those that SQS must keep."""

from collections.abc import AsyncGenerator, Awaitable, Callable, Collection, Sequence
from contextlib import aclosing
from typing import Any

from ...decoding.delivery import Delivery
from ...deliveries.counters import REASON_HEADER
from ...deliveries.decisions import NOT_ATTEMPTED, Decision
from ...deliveries.dispatcher_async import Dispatcher
from ...deliveries.steps_async import AppSessions
from ...inbox.definition import InboxDefinition
from ...sessions.factories_async import Factory, engine_of
from .events import (
    EventNotFinished,
    Outages,
    Response,
    message_id,
    read_event,
)
from .flavor_async import as_handler

_OUT_OF_TIME = "out of time. Raise the function's timeout, or lower its batch size."
_NOT_REPORTED = (
    "a retry is needed. To redeliver only those messages, enable "
    "ReportBatchItemFailures on the event source mapping, and then pass "
    "report_batch_item_failures=True to sqs_handler."
)


class Functions:
    """Creates the Lambda handlers of one inbox. `check_wiring` also takes consumers.

    `natural` has the consumers that write no markers.
    """

    def __init__(
        self,
        inbox: InboxDefinition,
        dispatcher: Dispatcher,
        check_wiring: Callable[[AppSessions, Sequence[str]], Awaitable[None]],
        natural: Collection[str] = (),
    ) -> None:
        self._inbox = inbox
        self._dispatcher = dispatcher
        self._check_wiring = check_wiring
        self._natural = natural
        self._outages = Outages()

    def handler(
        self,
        consumer: str,
        sessions: Factory,
        reserve_seconds: float,
        reports_failures: bool,
        backfill: bool = False,
    ) -> Callable[[Any, Any], Response]:
        """Return the handler for one consumer. See the generated `sqs_handler`."""
        consumers = self._dispatcher.settings.consumers
        if consumer not in consumers:
            raise ValueError(
                f"unknown consumer {consumer!r}. Use one of: {', '.join(consumers)}"
            )
        is_checked = False

        async def process_event(event: Any, context: Any) -> Response:
            nonlocal is_checked
            deliveries = list(map(self._outages.with_counters, read_event(event)))
            if not is_checked:  # only now, so that importing needs no database
                await self._check_wiring(sessions, [consumer])
                is_checked = True
            decisions = self._decide(sessions, consumer, deliveries, backfill)
            async with aclosing(decisions):
                return await self._respond(
                    consumer,
                    deliveries,
                    decisions,
                    lambda: _ends_within(context, reserve_seconds),
                    reports_failures,
                )

        return as_handler(process_event, lambda: engine_of(self._inbox, sessions))

    async def _respond(
        self,
        consumer: str,
        deliveries: Sequence[Delivery],
        decisions: AsyncGenerator[tuple[Delivery, Decision], None],
        is_out_of_time: Callable[[], bool],
        reports_failures: bool,
    ) -> Response:
        """List the unfinished messages, or raise EventNotFinished."""
        finished: set[str] = set()
        problem = None
        has_advanced = False
        async for delivery, decision in decisions:
            if decision is not NOT_ATTEMPTED:
                self._outages.forget(delivery)
            reason = decision.headers.get(REASON_HEADER)
            if not decision.is_retry:  # a dead letter is in the table
                finished.add(message_id(delivery))
            elif decision.is_outage:
                self._outages.remember(delivery, decision)
                problem = f"the database is unavailable ({reason})"
                break
            elif decision.is_unstored:
                problem = f"a message could not be stored ({reason})"
            # Stopping among the messages that an earlier invocation has finished would
            # bring the same event back for ever.
            has_advanced |= not _was_finished_before(delivery, decision)
            if has_advanced and delivery is not deliveries[-1] and is_out_of_time():
                # Without markers, a redelivered event starts over.
                if reports_failures and consumer in self._natural:
                    self._inbox.log.warning(
                        "%s: out of time, returning the rest", consumer
                    )
                else:
                    problem = problem or _OUT_OF_TIME
                break
        unfinished = [id_ for id_ in map(message_id, deliveries) if id_ not in finished]
        if unfinished and not reports_failures:  # Lambda would delete them
            problem = problem or _NOT_REPORTED
        if problem:
            raise EventNotFinished(
                f"{consumer}: SQS will redeliver the event, with {len(unfinished)} of "
                f"{len(deliveries)} messages unfinished: {problem}"
            )
        return {"batchItemFailures": [{"itemIdentifier": id_} for id_ in unfinished]}

    async def _decide(
        self,
        sessions: Factory,
        consumer: str,
        deliveries: Sequence[Delivery],
        backfill: bool,
    ) -> AsyncGenerator[tuple[Delivery, Decision], None]:
        """Process the deliveries in order. A FIFO group stops at its first retry."""
        # A FIFO event has at most ten messages, so no group spans two batches.
        size = self._dispatcher.settings.max_batch_size
        for start in range(0, len(deliveries), size):
            batch = deliveries[start : start + size]
            decisions = self._dispatcher.handle_all(
                sessions, consumer, batch, backfill=backfill
            )
            async with aclosing(decisions):
                for delivery in batch:
                    yield delivery, await anext(decisions)


def _was_finished_before(delivery: Delivery, decision: Decision) -> bool:
    """Detect a redelivery that is a duplicate, ignored or a dead letter."""
    is_redelivery = delivery.envelope.delivery_count > 1
    return is_redelivery and not (decision.is_applied or decision.is_retry)


def _ends_within(context: Any, seconds: float) -> bool:
    """Return whether the invocation times out that soon. Tests can pass None."""
    if context is None:
        return False
    return bool(context.get_remaining_time_in_millis() < 1000 * seconds)
