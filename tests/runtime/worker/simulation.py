"""Run a generated loop and its background task on a simulated clock, against a broker on a slow link.

The sync code runs in greenlets on the same event loop as the async code, so both are deterministic.
"""

import asyncio
from collections import deque
from contextlib import ExitStack
from dataclasses import dataclass
from importlib import import_module
from math import ceil, inf
from types import SimpleNamespace
from unittest.mock import patch

from sqlalchemy.util import await_only, greenlet_spawn

from inboxgen.runtime.worker import flavor_async as async_tasks
from tests.support.generated import generated

SPEC = """
inbox: orders
dialects: [postgresql]
consumers: {credit: {}, bulk: {batch: each}}
broker: {kind: azure-service-bus, client: azure-servicebus}
dead_letters: {max_failures: 3}
"""
START = 1000.0  # of the clock, because the worker takes 0 for "never"
LOCK_SECONDS = 60
RENEWAL_SECONDS = 10


@dataclass
class Scenario:
    """The link, the messages and their failures. Times are seconds since the start."""

    latency: float
    messages: int
    failing_every: int = 1
    fails_until: float = inf
    locks_per_request: int = 1  # 1 renews as Service Bus does, and more as SQS does
    prefetch: int = 1
    is_batch: bool = False
    handler_seconds: float = 0.005
    retry_seconds: float = 30
    slow_request: tuple[float, float] = (inf, 0)  # the next renewal after this time takes so much longer
    silent_from: float = inf  # every request on the first connection then times out
    locks_lost_at: float = inf


class SimulatedEventLoop(asyncio.SelectorEventLoop):
    """Advances its clock instead of waiting."""

    now = START

    def __init__(self):
        super().__init__()
        self._selector.select = self._advance

    def time(self):
        return self.now

    def _advance(self, seconds):
        self.now += max(seconds, 1e-6)
        return []


class BlockingLock(asyncio.Lock):
    def __enter__(self):
        await_only(self.acquire())

    def __exit__(self, *_):
        self.release()


def blocking(function):
    return lambda *arguments: await_only(function(*arguments))


GREENLET_TASKS = SimpleNamespace(
    Event=asyncio.Event,
    Lock=BlockingLock,
    start=lambda function: asyncio.create_task(greenlet_spawn(function)),
    finish=blocking(async_tasks.finish),
    sleep=blocking(asyncio.sleep),
    wait=blocking(async_tasks.wait),
)


class Simulation:
    """One loop, its broker and its handler, with a record of what they did."""

    def __init__(self, api, scenario):
        package = generated(f"{SPEC}api: {api}\n")
        self.module = lambda name: import_module(f"{package.__name__}.{name}")
        self.is_sync = api == "sync"
        self.scenario = scenario
        self.event_loop = SimulatedEventLoop()
        self.queue = deque(range(scenario.messages))
        self.locks = {}  # when each received message was last locked
        self.applied = set()
        self.acknowledged = set()
        self.expired = []
        self.failed = set()  # since their latest delivery
        self.renewals = []  # their start and end
        self.receives = []  # their start
        self.overloads = []  # the time and the number of held messages, at each check that found one
        self.unhealthy = []  # the time of each such check
        self.is_healthy = False
        self.is_closing = False
        self.connections = 0
        self.violations = []  # not assertions, which the loop would catch

    @property
    def now(self):
        return self.event_loop.now - START

    def worker_module(self, name):
        return self.module(f"_core.worker.{name}_{'sync' if self.is_sync else 'async'}")

    def run(self, seconds):
        """Run until the time is up, or all messages are acknowledged."""
        with ExitStack() as stack:
            stack.callback(self.event_loop.close)
            shared = [self.module(f"_core.worker.{name}") for name in ("backlog", "health", "renewals")]
            flavored = [self.worker_module(name) for name in ("channel", "loop")]
            for module in shared + flavored:
                stack.enter_context(patch.object(module, "monotonic", self.event_loop.time))
            for module in flavored if self.is_sync else ():
                stack.enter_context(patch.object(module, "tasks", GREENLET_TASKS))
            self.event_loop.run_until_complete(self._supervise(seconds))
        return self

    async def _supervise(self, seconds):
        stop = asyncio.Event()
        isolation = self.module("_core.worker.isolation").Isolation(1)
        handle = self._handle_sync if self.is_sync else self._handle_async
        loop = self.worker_module("loop").Loop(self._new_channel, handle, isolation, stop, 60)
        await self._call(loop.channel.open)
        task = asyncio.create_task(self._call(loop.run))
        while self.now < seconds and len(self.acknowledged) < self.scenario.messages:
            await asyncio.sleep(1)
            self.is_healthy = loop.health.check()
            if loop.channel.is_overloaded:
                self.overloads.append((self.now, loop.channel.backlog.count_held()))
            if loop.health.is_receiving and not self.is_healthy:
                self.unhealthy.append(self.now)
        stop.set()
        await task
        assert self.violations == []

    def _call(self, function):
        return greenlet_spawn(function) if self.is_sync else function()

    def _new_channel(self):
        definition = self.module("worker").WORKER
        consumer = "bulk" if self.scenario.is_batch else "credit"
        subscription = self.module("_core.worker.protocol").Subscription(definition, consumer, "orders", "")
        names = ("open", "receive", "acknowledge", "renew", "release", "stop_receiving")
        calls = {name: getattr(self, f"_{name}") for name in names}
        calls |= dict.fromkeys(("retry", "dead_letter"), lambda message, _: self._release([message]))
        calls["close"] = lambda: asyncio.sleep(0)
        members = {name: staticmethod(blocking(call) if self.is_sync else call) for name, call in calls.items()}
        members |= {
            "default_prefetch": self.scenario.prefetch,
            "renew_seconds": 1 if self.scenario.locks_per_request == 1 else RENEWAL_SECONDS,
            "held_actions": (self.module("_core.deliveries.decisions").Action.RETRY,),
            "owns": staticmethod(self._owns),
        }
        receiver = type("DistantReceiver", (self.worker_module("receiver").Receiver,), members)(subscription)
        history = self.module("_core.worker.history").History(definition.deliveries.counter_headers)
        return self.worker_module("channel").Channel(receiver, history)

    async def _decide(self, delivery):
        decisions = self.module("_core.deliveries.decisions")
        number = int(delivery.body)
        await asyncio.sleep(self.scenario.handler_seconds)
        if number % self.scenario.failing_every == 0 and self.now < self.scenario.fails_until:
            self.failed.add(number)
            return decisions.Decision(decisions.Action.RETRY, self.scenario.retry_seconds, {})
        self.applied.add(number)
        return decisions.Decision(decisions.Action.ACKNOWLEDGE, 0, {})

    async def _handle_async(self, _consumer, deliveries):
        for delivery in deliveries:
            yield await self._decide(delivery)

    def _handle_sync(self, _consumer, deliveries):
        for delivery in deliveries:
            yield await_only(self._decide(delivery))

    async def _request(self):
        if self.connections == 1 and self.now >= self.scenario.silent_from:
            await asyncio.sleep(10)
            raise TimeoutError
        await asyncio.sleep(self.scenario.latency)

    def _owns(self, message):
        locked_at = self.locks.get(message, -inf)
        return self.now < locked_at + LOCK_SECONDS and not locked_at < self.scenario.locks_lost_at <= self.now

    async def _open(self):
        self.connections += 1
        self.is_closing = False

    async def _stop_receiving(self):
        self.is_closing = True

    async def _receive(self, limit, timeout):
        self.receives.append(self.now)
        await self._request()
        for message in [message for message in self.locks if not self._owns(message)]:
            del self.locks[message]
            self.expired.append(message.raw)
            self.queue.append(message.raw)
        await asyncio.sleep(0 if self.queue else timeout)
        messages = [self._message(self.queue.popleft()) for _ in range(min(limit, len(self.queue)))]
        self.locks |= dict.fromkeys(messages, self.now)
        return messages

    def _message(self, number):
        self.failed.discard(number)
        envelope = self.module("_core.decoding.envelope").Envelope(str(number).encode())
        delivery = self.module("decoding").Delivery.of(envelope, {}, 0)
        return self.module("_core.worker.protocol").Message(delivery, number)

    async def _acknowledge(self, messages):
        for _ in range(ceil(len(messages) / self.scenario.locks_per_request)):
            await self._request()
        for message in messages:
            if message.raw not in self.applied:
                self.violations.append(f"{message.raw} was acknowledged without an effect")
            if self._owns(message):
                del self.locks[message]
                self.acknowledged.add(message.raw)

    async def _release(self, messages):
        for message in filter(self._owns, messages):
            if message.raw in self.failed and not self.is_closing:
                self.violations.append(f"{message.raw} was returned while it was held")
            del self.locks[message]
            self.queue.append(message.raw)

    async def _renew(self, messages):
        started = self.now
        size = self.scenario.locks_per_request
        after, extra_seconds = self.scenario.slow_request
        if started >= after and not any(start >= after for start, _ in self.renewals):
            await asyncio.sleep(extra_seconds)
        for start in range(0, len(messages), size):
            if size == 1 and self.now < self.locks.get(messages[start], inf) + RENEWAL_SECONDS:
                continue
            await self._request()
            self.locks |= dict.fromkeys(filter(self._owns, messages[start : start + size]), self.now)
        self.renewals.append((started, self.now))
