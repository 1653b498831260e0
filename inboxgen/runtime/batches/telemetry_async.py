"""Traces each delivery of a batch, and records its outcome."""

from collections.abc import Awaitable, Callable
from time import perf_counter
from typing import Any, TypeVar

from ..inbox.outcomes import Report
from ..telemetry.telemetry import Observer, Telemetry
from .batch_async import Batch

_S = TypeVar("_S")
_M = TypeVar("_M")
_R = TypeVar("_R")


async def run_observed(
    batch: Batch[Any, Any, _R], observer: Observer
) -> list[Report[_R] | Exception]:
    """Run the batch, and report each of its deliveries to `observer`."""
    progress = batch.progress
    started = perf_counter()
    try:
        return await batch.run()
    except BaseException as error:
        for index, key in enumerate(progress.keys):
            if index not in progress.outcomes:
                observer.record_error(key, started, error)
        raise
    finally:
        for index, outcome in progress.outcomes.items():
            key = progress.keys[index]
            if isinstance(outcome, Exception):
                observer.record_error(key, started, outcome)
            else:
                observer.record(key, started, outcome.status.replace(" ", "_"))


def traced(
    handler: Callable[[_S, _M], Awaitable[_R]], telemetry: Telemetry
) -> Callable[[_S, _M], Awaitable[_R]]:
    """Run each call of a `batch: each` handler in its own message's trace."""
    spans = telemetry.spans
    if spans is None:
        return handler

    async def handle(session: _S, message: _M) -> _R:
        with spans.member(message):
            return await handler(session, message)

    return handle
