"""Applies stored requests inside a test: in its thread, and without any delay."""

from dataclasses import replace
from functools import partial
from typing import Any

from sqlalchemy import Connection

from ...dead_letters.request_identities import END_OF_TIME
from ...deliveries.counters import REASON_HEADER
from ...deliveries.decisions import Action
from ...deliveries.pipeline_async import Pipeline, Unobserved
from ...sessions.factories_async import Factory
from ...worker.definition import Worker
from ...worker.protocol import Message, Subscription
from .earlier_failures import EarlierFailures
from .receiver_async import RequestReceiver
from .table import Lease, RequestQueue

_FINISHED = ("processed", "duplicate", "outdated", "ignored")


class _Errors(Unobserved):
    """Collects what the pipeline would only log and store."""

    def __init__(self) -> None:
        self.errors: list[BaseException] = []

    def record(self, key: object, started: float, outcome: str) -> None:
        if outcome not in _FINISHED:
            self.errors.append(RuntimeError(f"{key} was not applied: {outcome}"))

    def record_error(self, key: object, started: float, error: BaseException) -> None:
        self.errors.append(error)


class _ImpatientReceiver(RequestReceiver):
    """Takes requests that are not due, and raises instead of skipping one."""

    def _take(self, connection: Connection, limit: int) -> list[Message[Lease]]:
        take = partial(self._queue.take, connection, self._consumer, limit)
        # The first call only postpones a request whose attempts were interrupted.
        return take(until=END_OF_TIME) or take(until=END_OF_TIME)

    async def _reject(self, message: Message[Lease], error: str) -> None:
        await super()._reject(message, error)
        raise RuntimeError(f"a request was dead-lettered: {error}")


async def apply_stored_requests(
    worker: Worker, queue: RequestQueue, pipeline: Pipeline[Any], sessions: Factory
) -> None:
    """Attempt requests until none is left. Store the first failure, then raise it."""
    seen, consumers = _Errors(), pipeline.settings.consumers
    pipeline = replace(pipeline, observers=dict.fromkeys(consumers, seen))
    failures = EarlierFailures(queue.letters, pipeline.decoder)
    for consumer in consumers:
        subscription = Subscription(worker, consumer, "", "")
        receiver = _ImpatientReceiver(queue, failures, subscription)
        receiver.sessions = sessions
        while messages := await receiver.receive(1, 0):
            (message,) = messages
            deliveries = [message.delivery]
            async for decision in pipeline.handle_all(sessions, consumer, deliveries):
                if decision.action is Action.ACKNOWLEDGE:
                    await receiver.acknowledge(messages)
                    continue
                settle = receiver.retry if decision.is_retry else receiver.dead_letter
                await settle(message, decision)
                reason = decision.headers.get(REASON_HEADER, decision.action.value)
                seen.errors.append(RuntimeError(f"a request was not applied: {reason}"))
            if seen.errors:
                raise seen.errors[0]
