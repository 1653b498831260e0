# Derived from the module of the same name in inboxgen's runtime/aio/. Do not edit.
"""Processes the messages of an SQS event, and reports those that SQS must keep."""

from collections.abc import Callable, Generator, Sequence
from contextlib import closing
from typing import Any

from ....brokers.aws_lambda.events import Outages, Response, message_id, read_event
from ....decoding.delivery import Delivery
from ....definition import InboxDefinition
from ....deliveries.decisions import Decision
from ...deliveries.dispatcher import Dispatcher
from ...deliveries.steps import AppSessions
from ...sessions import Factory, engine_of
from .flavor import as_handler


class Functions:
    """Creates the Lambda handlers of one inbox. `check_wiring` also takes consumers."""

    def __init__(
        self,
        inbox: InboxDefinition,
        dispatcher: Dispatcher,
        check_wiring: Callable[[AppSessions, Sequence[str]], None],
    ) -> None:
        self._inbox = inbox
        self._dispatcher = dispatcher
        self._check_wiring = check_wiring
        self._outages = Outages()

    def handler(
        self,
        consumer: str,
        sessions: Factory,
        reserve_seconds: float,
        backfill: bool = False,
    ) -> Callable[[Any, Any], Response]:
        """Return the handler for one consumer. See the generated `sqs_handler`."""
        consumers = self._dispatcher.settings.consumers
        if consumer not in consumers:
            raise ValueError(
                f"unknown consumer {consumer!r}. Use one of: {', '.join(consumers)}"
            )
        is_checked = False

        def process_event(event: Any, context: Any) -> Response:
            nonlocal is_checked
            deliveries = list(map(self._outages.with_counters, read_event(event)))
            if not is_checked:  # only now, so that importing needs no database
                self._check_wiring(sessions, [consumer])
                is_checked = True
            finished: set[str] = set()
            decisions = self._decide(sessions, consumer, deliveries, backfill)
            with closing(decisions):
                for delivery, decision in decisions:
                    if not decision.is_retry:  # a dead letter is in the table
                        finished.add(message_id(delivery))
                    elif decision.is_outage:
                        self._outages.remember(delivery, decision)
                        break
                    is_last = delivery is deliveries[-1]
                    if not is_last and _ends_within(context, reserve_seconds):
                        self._inbox.log.warning(
                            "%s: out of time, returning the rest", consumer
                        )
                        break
            unfinished = [
                id_ for id_ in map(message_id, deliveries) if id_ not in finished
            ]
            return {
                "batchItemFailures": [{"itemIdentifier": id_} for id_ in unfinished]
            }

        return as_handler(process_event, lambda: engine_of(self._inbox, sessions))

    def _decide(
        self,
        sessions: Factory,
        consumer: str,
        deliveries: Sequence[Delivery],
        backfill: bool,
    ) -> Generator[tuple[Delivery, Decision]]:
        """Process the deliveries in order. A FIFO group stops at its first retry."""
        # A FIFO event has at most ten messages, so no group spans two batches.
        size = self._dispatcher.settings.max_batch_size
        for start in range(0, len(deliveries), size):
            batch = deliveries[start : start + size]
            decisions = self._dispatcher.handle_all(
                sessions, consumer, batch, backfill=backfill
            )
            with closing(decisions):
                for delivery in batch:
                    yield delivery, next(decisions)


def _ends_within(context: Any, seconds: float) -> bool:
    """Return whether the invocation times out that soon. Tests can pass None."""
    if context is None:
        return False
    return bool(context.get_remaining_time_in_millis() < 1000 * seconds)
