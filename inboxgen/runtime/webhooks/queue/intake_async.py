"""Stores a route's requests for the worker, and notices if none takes them."""

from functools import partial
from logging import Logger
from time import monotonic

from ...consume.own_work_async import in_transaction
from ...consume.restart_async import allowing_restart
from ...dead_letters.writes_async import write_with_retries
from ...decoding.delivery import Delivery
from ...sessions.factories_async import Factory
from ...support.text import describe
from .table import LATE_AFTER, RequestQueue

_CHECK_SECONDS = 60


class Intake:
    """What a route does instead of running the handler. `package` is for the log."""

    def __init__(self, queue: RequestQueue, package: str, log: Logger) -> None:
        self._queue = queue
        self._inbox = queue.letters.inbox
        self._package = package
        self._log = log
        self._next_check: dict[str, float] = {}  # by consumer

    async def store(self, sessions: Factory, consumer: str, delivery: Delivery) -> bool:
        """Return whether the request is committed. Log the error if it may not be."""
        try:
            add = partial(self._queue.add, consumer=consumer, delivery=delivery)
            with allowing_restart():
                await write_with_retries(self._inbox, sessions, add)
        except Exception as error:
            self._log.error(
                "%s: responding with 503, because the request cannot be stored: %s",
                consumer,
                describe(error),
            )
            return False
        if monotonic() >= self._next_check.get(consumer, 0):
            self._next_check[consumer] = monotonic() + _CHECK_SECONDS
            await self._report_lateness(sessions, consumer)
        return True

    async def _report_lateness(self, sessions: Factory, consumer: str) -> None:
        read = partial(self._queue.lateness, consumer=consumer)
        try:
            lateness = await in_transaction(self._inbox, sessions, read)
        except Exception as error:  # The request is stored, so it must get its 2xx.
            self._log.warning(
                "%s: cannot read the queue: %s", consumer, describe(error)
            )
            return
        if lateness > LATE_AFTER:
            self._log.error(
                "%s: a stored request has waited %d minutes for a worker. Keep "
                "`python -m %s run %s` running, or raise its --concurrency.",
                consumer,
                lateness.total_seconds() // 60,
                self._package,
                consumer,
            )
