# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Traces each delivery of a batch, and records its outcome."""

from collections.abc import Callable
from time import perf_counter
from typing import Any, TypeVar

from ..inbox.outcomes import Report
from ..telemetry.telemetry import Observer, Telemetry
from .batch_sync import Batch

_S = TypeVar("_S")
_M = TypeVar("_M")
_R = TypeVar("_R")


def run_observed(
    batch: Batch[Any, Any, _R], observer: Observer
) -> list[Report[_R] | Exception]:
    """Run the batch, and report each of its deliveries to `observer`."""
    progress = batch.progress
    started = perf_counter()
    try:
        return batch.run()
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
    handler: Callable[[_S, _M], _R], telemetry: Telemetry
) -> Callable[[_S, _M], _R]:
    """Run each call of a `batch: each` handler in its own message's trace."""
    spans = telemetry.spans
    if spans is None:
        return handler

    def handle(session: _S, message: _M) -> _R:
        with spans.member(message):
            return handler(session, message)

    return handle
