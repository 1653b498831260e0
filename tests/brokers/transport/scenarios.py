"""Scenarios for the broker-specific tests that run a worker in a thread."""

from tests.brokers.transport.conftest import Service
from tests.brokers.transport.workers import wait_until

End = tuple[int, int]  # the numbers of effects and dead letters


def end(service: Service) -> End:
    """Wait until the message is neither queued nor in flight."""
    empty = 0

    def is_done() -> bool:  # the queue is also empty while a message is in flight
        nonlocal empty
        empty = empty + 1 if service.target.is_empty() else 0
        return empty == 8

    wait_until(is_done, "an empty queue")
    return service.effects(), len(service.target.dead())
