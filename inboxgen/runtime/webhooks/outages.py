"""Remembers the retry counters of events that met a database outage.

Each attempt is counted in advance, and an outage prevents reverting that count. A
broker would carry this fact in a header of the retry, but a provider does not.
"""

from collections.abc import Callable
from contextlib import suppress
from hashlib import sha256
from threading import Lock

from ..decoding.delivery import Delivery
from ..deliveries.decisions import Decision

_MAX_EVENTS = 10_000


class OutageMemory:
    """The counters of the latest such events in this process.

    `key_of` is None if it would run the user's decoder before the request is stored.
    `stable_body` returns the part of a body that is the same in every attempt. By
    default, that is all of it.
    """

    def __init__(
        self,
        key_of: Callable[[Delivery], object] | None,
        stable_body: Callable[[bytes], bytes] = bytes,
    ) -> None:
        self._key_of = key_of
        self._stable_body = stable_body
        self._counters: dict[object, dict[str, object]] = {}
        self._lock = Lock()

    def restore(self, consumer: str, delivery: Delivery) -> Delivery:
        """Add the counters of the previous attempt, if it met an outage."""
        if not self._counters:
            return delivery
        event = self._identify(consumer, delivery)
        with self._lock:
            counters = self._counters.pop(event, None)
        return delivery.retried(counters) if counters else delivery

    def record(self, consumer: str, delivery: Delivery, decision: Decision) -> None:
        """Keep the counters of an attempt that met an outage."""
        if not decision.is_outage:
            return
        event = self._identify(consumer, delivery)
        with self._lock:
            self._counters[event] = decision.headers
            if len(self._counters) > _MAX_EVENTS:
                del self._counters[next(iter(self._counters))]

    def _identify(self, consumer: str, delivery: Delivery) -> object:
        key = None
        with suppress(Exception):  # It has no key, or one for each of its items.
            key = self._key_of(delivery) if self._key_of else None
        digest = sha256(self._stable_body(delivery.body)).digest()
        return consumer, *delivery.envelope.properties.values(), key, digest
