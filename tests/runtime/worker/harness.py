"""Run a generated worker in this process, with short delays and a list in place of a broker."""

import json
import time
from collections import deque
from contextlib import contextmanager
from functools import partial
from importlib import import_module
from threading import Event, Thread

from sqlalchemy.orm import sessionmaker

from tests.brokers.transport.workers import wait_until
from tests.support import shop
from tests.support.generated import Change

BROKER = ("--broker", "http://127.0.0.1")  # The receivers read a list, and never connect.
QUICK = (
    Change("_core/deliveries/rules", "MAX_DELAY_SECONDS = 60", "MAX_DELAY_SECONDS = 0.05"),
    Change("_core/worker/channel_sync", "_REJECTED_SECONDS = 2", "_REJECTED_SECONDS = 0.05"),
    Change("_core/worker/loop_sync", "POLL_SECONDS = 1.0", "POLL_SECONDS = 0.01"),
)


class Harness:
    """A worker whose receivers read a list, and record each settlement."""

    def __init__(self, package, engine):
        self.module = lambda name: import_module(f"{package.__name__}.{name}")
        self.handle_all = partial(self.module("deliveries").DISPATCHER.handle_all, sessionmaker(engine))
        self.definition = self.module("worker").WORKER
        self.decisions = self.module("_core.deliveries.decisions")
        self.queue = deque()
        self.calls = []
        self.attempts = []
        self.rejects = False
        self.stop = Event()
        self.on_message = lambda name: None
        for consumer in ("credit", "bulk"):
            self.module(f"handlers.{consumer}").handle = self.handle

    def handle(self, session, message):
        self.attempts.append(message["id"])
        self.on_message(message["id"])
        session.execute(shop.credit(message["id"]))

    def send(self, name, group=None, lost=0):
        envelope = self.module("_core.decoding.envelope").Envelope(json.dumps({"id": name}).encode(), group=group)
        envelope = envelope._replace(delivery_count=lost + 1)
        delivery = self.module("decoding").Delivery.of(envelope, {"event_id": name}, lost)
        self.queue.append(self.module("_core.worker.protocol").Message(delivery, name, is_suspect=lost > 0))

    def settled(self, how):
        return [name for call, name in self.calls if call == how]

    def receiver_class(self, holds):
        harness = self
        protocol = self.module("_core.worker.protocol")

        class ListReceiver(self.module("_core.worker.receiver_sync").Receiver):
            held_actions = (self.decisions.Action.RETRY,) if holds else ()
            redelivers_groups = True

            def open(self):
                harness.calls.append(("open", self.subscription.consumer))

            def close(self):
                harness.calls.append(("close", self.subscription.consumer))

            def receive(self, limit, timeout):
                time.sleep(0 if harness.queue else timeout)
                return [harness.queue.popleft() for _ in range(min(limit, len(harness.queue)))]

            def acknowledge(self, messages):
                harness.calls += [("acknowledge", message.raw) for message in messages]

            def retry(self, message, decision):
                harness.calls.append(("retry", message.raw))

            def release(self, messages):
                harness.calls += [("release", message.raw) for message in messages]

            def dead_letter(self, message, decision):
                if harness.rejects:
                    raise protocol.Rejected("the queue is full")
                harness.calls.append(("dead_letter", message.raw))

        return ListReceiver

    def serve(self, consumers, holds=False):
        places = [(consumer, "orders") for consumer in consumers]
        supervise = self.module("_core.worker.supervisor_sync").supervise
        return supervise(self.definition, self.receiver_class(holds), "", places, self.handle_all, self.stop, 30)

    def override(self, **attributes):
        """Replace attributes of the receivers."""
        receiver_class = type("Overridden", (self.receiver_class(holds=False),), attributes)
        self.receiver_class = lambda holds: receiver_class

    def channel(self):
        subscription = self.module("_core.worker.protocol").Subscription(self.definition, "credit", "orders", "")
        receiver = self.receiver_class(holds=False)(subscription)
        history = self.module("_core.worker.history").History(self.definition.deliveries.counter_headers)
        return self.module("_core.worker.channel_sync").Channel(receiver, history)

    @contextmanager
    def running(self, consumer, holds=False):
        thread = Thread(target=list, args=[self.serve([consumer], holds)])
        thread.start()
        try:
            yield
        finally:
            self.stop.set()
            thread.join()

    def wait_for(self, how, name):
        wait_until(lambda: name in self.settled(how), f"{how} of {name}")

    def fail(self, failing, error):
        def on_message(name):
            if name == failing:
                raise error

        self.on_message = on_message
