"""An inbox with one consumer of each kind, whose effects can be counted."""

from importlib import import_module

from sqlalchemy import text
from sqlalchemy.orm import sessionmaker

from tests.support.command_line import command_engine
from tests.support.generated import generated
from tests.support.outcomes import outcome_name
from tests.support.servers import autocommit_engine

SPEC = """
inbox: orders
dialects: [postgresql, mariadb]
key: {message_id: string(100)}
consumers:
  plain: {}
  fast: {fast_path: true}
  batched: {batch: each, fast_path: true}
  mail: {effect: external, lease: 10m}
broker: {kind: none}
retention: 30d
"""
TRANSACTIONAL = ("plain", "fast", "batched")
CONSUMERS = (*TRANSACTIONAL, "mail")


def create_tables(server):
    generated(SPEC).Marker.metadata.create_all(autocommit_engine(server.url()))
    server.sql("CREATE TABLE effects (id serial PRIMARY KEY, name varchar(100))")


def effects(server):
    return sorted(server.sql("SELECT name FROM effects"))


class Workload:
    def __init__(self, monkeypatch):
        self.package = generated(SPEC)
        self.calls = []
        self.engines = []
        for consumer in CONSUMERS:
            handler = self._call if consumer == "mail" else self._insert
            monkeypatch.setattr(import_module(f"{self.package.__name__}.handlers.{consumer}"), "handle", handler)

    def sessions(self, url):
        """Return sessions on the engine that the package's commands would use."""
        engine = command_engine(self.package, url)
        self.engines.append(engine)
        return sessionmaker(engine)

    def deliver(self, sessions, name):
        """Deliver the message `name` to the consumer that its first word names, and return the outcome's name."""
        consumer = name.split()[0]
        if consumer == "batched":
            (outcome,) = self.deliver_batch(sessions, [name])
            return outcome
        consume = getattr(self.package, f"consume_{consumer}")
        return outcome_name(self.package, lambda: consume(sessions, *self._delivery(name)))

    def deliver_batch(self, sessions, names):
        """Deliver these messages together to the consumer `batched`, and return the outcomes' names."""
        results = self.package.consume_batched_batch(sessions, [self._delivery(name) for name in names])
        for result in results:
            if isinstance(result, self.package.Failed):
                raise result.error
        return [result.outcome.name for result in results]

    def try_delivery(self, sessions, name):
        """Return whether a worker would acknowledge the delivery. An error must be transient."""
        try:
            return self.deliver(sessions, name) in ("PROCESSED", "DUPLICATE")
        except Exception as error:
            if self.package.classify(error).name != "TRANSIENT":
                raise
            return False

    def _delivery(self, name):
        return self.package.MessageKey(message_id=name), {"name": name}

    def _insert(self, session, message):
        session.execute(text("INSERT INTO effects (name) VALUES (:name)"), message)

    def _call(self, message, claim):
        self.calls.append(message["name"])
