"""A broker that redelivers what is unacknowledged, and the workers that pass its messages to a generated package."""

import json
from abc import ABC, abstractmethod
from dataclasses import dataclass, field
from threading import local
from typing import NamedTuple

from sqlalchemy.orm import sessionmaker

from tests.product.interleavings.explorer.actors import Crash
from tests.product.interleavings.tables import EFFECTS

MAX_REDELIVERIES = 5


class Message(NamedTuple):
    consumer: str
    id: str = "a"
    cents: int = 1

    @property
    def body(self):
        return json.dumps({"payment": self.id, "account": "7", "cents": self.cents}).encode()


@dataclass(eq=False)
class Copy:
    """A copy of a message that the broker keeps until it is acknowledged."""

    message: Message
    headers: dict = field(default_factory=dict)
    lost: int = 0

    def to_delivery(self, decoding):
        """Return the `Delivery` of a package's `decoding` module."""
        return decoding.Delivery(self.message.body, self.headers, lost=self.lost)


class Broker(ABC):
    def __init__(self, database):
        self.engine = database.engine
        self.unacknowledged = []
        self.acknowledged = []
        # The running thread's `actor`, and the `error` that its handlers raise after their effect.
        self.current = local()

    @abstractmethod
    def module(self, name):
        """Import a module of the generated package."""

    def worker(self, *messages, error=None):
        """Publish messages for one consumer, and return the work of an actor that receives them together."""
        copies = [Copy(message, {"message_id": message.id}) for message in messages]
        self.unacknowledged += copies

        def work(actor):
            self.current.actor, self.current.error = actor, error
            self.deliver(actor.engine, copies)

        return work

    def deliver(self, engine, copies):
        undecided = list(copies)
        try:
            for decision in self._decide(engine, copies):
                self._settle(undecided.pop(0), decision)
        except Crash:
            for copy in undecided:
                copy.lost += 1
            raise

    def redeliver(self):
        """Deliver what is unacknowledged, one at a time and without failures, as the broker eventually does."""
        for _ in range(MAX_REDELIVERIES):
            self._redeliver_once()
        assert not self.unacknowledged, f"never acknowledged: {self.unacknowledged}"

    def read(self, table):
        with self.engine.connect() as connection:
            return connection.execute(table.select().order_by(*table.primary_key)).all()

    def _decide(self, engine, copies):
        """Pass the copies to the package, and return an iterator over its decisions."""
        deliveries = [copy.to_delivery(self.module("decoding")) for copy in copies]
        return self.module("deliveries").handle_all(sessionmaker(engine), copies[0].message.consumer, deliveries)

    def _redeliver_once(self):
        for copy in list(self.unacknowledged):
            self.deliver(self.engine, [copy])

    def _settle(self, copy, decision):
        assert decision.action.name != "DEAD_LETTER", "the message fits in the dead-letter table"
        if decision.action.name == "ACKNOWLEDGE":
            self.unacknowledged.remove(copy)
            self.acknowledged.append(copy.message)
            if actor := getattr(self.current, "actor", None):
                actor.has_acknowledged = True
        else:
            copy.headers |= decision.headers
            copy.lost = 0

    def _write_effect(self, consumer, session, paid):
        session.execute(EFFECTS.insert().values(consumer=consumer, payment=paid.payment, cents=paid.cents))
        self._raise_if_asked()

    def _raise_if_asked(self):
        if error := getattr(self.current, "error", None):
            raise error
