"""Sends traffic to running services during a fault, and then counts every effect, dead letter and send.

The steps are `trial = Trial(...)`, a fault such as `cluster.kill(0)`, and `trial.finish()`.
"""

import json
import time
from contextlib import closing
from functools import partial
from itertools import pairwise
from typing import NamedTuple

from tests.brokers.clusters.traffic import PATIENCE_SECONDS, Traffic


class Errors(NamedTuple):
    """Counts that must be zero, so a correct run equals `Errors()`."""

    lost: int = 0  # valid messages without an effect, and invalid ones without a dead letter
    doubled: int = 0
    healthy_dead_letters: int = 0
    unsent: int = 0
    wrong_sends: int = 0  # without an effect, or a copy with a new id
    exited_workers: int = 0


class Result(NamedTuple):
    """What one service did. A pause is the longest time without progress in seconds, or None if not measured."""

    service: str
    messages: int
    errors: Errors
    copies: int  # repeated sends with the original id
    pause: int | None = None
    relay_pause: int | None = None
    producer_pause: int | None = None


class Trial:
    """Starts the traffic, and leaves the services with a backlog."""

    def __init__(self, stack, cluster, services, seed=0):
        self.services = services
        self._cluster = cluster
        send = partial(cluster.send, [service.source for service in services])
        self.traffic = stack.enter_context(closing(Traffic(send, seed)))
        self.traffic.burst(10)
        assert _becomes_true(lambda: all(service.effects() for service in services)), "no effect before the fault"
        self.traffic.burst()
        self._start = time.time()

    def wait_for_every_worker(self):
        """Wait until each worker has processed a message that was sent after this call."""
        query = f"SELECT DISTINCT worker FROM effect WHERE number > {len(self.traffic.messages)}"

        def have_resumed():
            return all(len(service.column(query)) >= len(service.workers) for service in self.services)

        assert _becomes_true(have_resumed), "a worker did not resume"

    def finish(self):
        """Let the services catch up with new messages, and return their results. This repairs no node."""
        self.traffic.burst(10)
        messages = self.traffic.messages
        deadline = time.monotonic() + PATIENCE_SECONDS
        _becomes_true(lambda: all(service.has_processed(messages) for service in self.services), deadline)
        self.traffic.finish()
        stop = time.time()
        _becomes_true(lambda: all(map(self._is_drained, self.services)), deadline)
        return [self._result(service, stop) for service in self.services]

    def _is_drained(self, service):
        messages = self.traffic.messages
        if not service.has_processed(messages) or service.backlog():
            return False
        return not count(self._cluster, service, messages).errors.lost

    def _result(self, service, stop):
        pause = partial(_longest_pause, self._start, stop)
        return count(self._cluster, service, self.traffic.messages)._replace(
            pause=pause(service.column("SELECT at FROM effect")),
            relay_pause=pause(service.column("SELECT at FROM send")) if service.destination else None,
            producer_pause=pause(self.traffic.times),
        )


def count(cluster, service, messages):
    """Compare what a service did with its distinct input messages, and return a result without pauses."""
    valid = {message.number for message in messages if message.is_valid}
    invalid = {message.body for message in messages if not message.is_valid}
    effects = service.effects()
    dead_letters = set(service.dead_letters())
    copies = cluster.published(service.destination) if service.destination else []
    sent = {json.loads(body)["number"] for _, body in copies}
    errors = Errors(
        lost=len(valid - set(effects)) + len(invalid - dead_letters),
        doubled=len(effects) - len(set(effects)),
        healthy_dead_letters=len(dead_letters - invalid),
        unsent=len(set(effects) - sent) if service.destination else 0,
        wrong_sends=len(set(copies)) - len(sent & set(effects)),
        exited_workers=sum(worker.has_exited() for worker in service.workers),
    )
    return Result(service.name, len(messages), errors, len(copies) - len(set(copies)))


def _longest_pause(start, stop, times):
    points = [start, *sorted(point for point in times if start < point < stop), stop]
    return round(max(later - earlier for earlier, later in pairwise(points)))


def _becomes_true(condition, deadline=None):
    deadline = deadline or time.monotonic() + PATIENCE_SECONDS
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.5)
    return True
