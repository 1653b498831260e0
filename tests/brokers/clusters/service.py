"""A generated service with two workers on one source. It keeps the product's own timeouts and delays."""

import json
from contextlib import closing
from uuid import uuid4

from sqlalchemy import create_engine, text

from tests.brokers.chain.processes import Process
from tests.brokers.contract.packages import replace_module
from tests.brokers.transport.workers import ForkServer
from tests.support.generated import generated, package_sources
from tests.support.servers import POSTGRESQL_DRIVER, postgresql_database

_HANDLER = """
import os

from sqlalchemy import text

failed = set()

async def handle(session, message):
    await session.execute(text("SELECT pg_sleep(0.05)"))
    effect = {"number": message.number, "worker": os.getpid()}
    await session.execute(text("INSERT INTO effect VALUES (:number, :worker)"), effect)
    if message.fails and message.number not in failed:
        failed.add(message.number)
        raise RuntimeError("planned failure")
"""
_PUBLISH = """
    from ..messages import Credited
    from ..outbox import publish

    await publish(session, Credited(number=message.number))
"""
_TIME_COLUMN = "at float DEFAULT extract(epoch FROM clock_timestamp())"
_RECORD_SENDS = f"""
CREATE TABLE send ({_TIME_COLUMN});
CREATE FUNCTION sent() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO send DEFAULT VALUES; RETURN NULL; END';
CREATE TRIGGER sent AFTER DELETE ON orders_outbox FOR EACH ROW EXECUTE FUNCTION sent();
"""


class Service:
    """The inbox `orders` with the consumer `credit`, in a PostgreSQL database of its own.

    Attributes:
        source: The name of its queue, stream or topic, which is unique.
        destination: Where its relay sends one message for each effect, or None without an outbox.
    """

    def __init__(self, stack, cluster, name, broker, *, outbox=False, connection=None, **keys):
        """`broker` and `keys` go into the spec, and `connection` is the text of `connection.py`."""
        self.name = name
        self.source = f"{name}-{uuid4().hex[:8]}"
        self.destination = f"{self.source}-out" if outbox else None
        self.workers = []
        self.package = _package(broker, self.destination, connection, keys)
        self.engine = create_engine(stack.enter_context(postgresql_database()).set(drivername=POSTGRESQL_DRIVER))
        stack.callback(self.engine.dispose)
        stack.push(self._print_logs_after_error)
        self._forks = stack.enter_context(closing(ForkServer()))
        self._cluster = cluster
        self._has_table = bool(keys.get("dead_letters"))
        with self.engine.begin() as database:
            self.package.Marker.metadata.create_all(database)
            database.execute(text(f"CREATE TABLE effect (number integer, worker integer, {_TIME_COLUMN})"))
            if outbox:
                database.execute(text(_RECORD_SENDS))

    def start(self, url, *options, count=2):
        """Add workers, one after the other, and wait until each is ready."""
        for _ in range(count):
            self.launch(url, *options).wait_until_started()

    def launch(self, url, *options):
        """Add a worker, and return it without waiting."""
        arguments = ["run", f"credit={self.source}", *options, *(["--relay"] if self.destination else [])]
        log = self._cluster.folder / f"{self.source}-{len(self.workers)}.log"
        log.touch()
        self.workers.append(Process(self._forks, self.package, arguments, log, self.engine.url, url))
        return self.workers[-1]

    def effects(self):
        """Return the message number of each effect."""
        return self.column("SELECT number FROM effect")

    def has_processed(self, messages):
        return {message.number for message in messages if message.is_valid} <= set(self.effects())

    def backlog(self):
        return len(self.column("SELECT seq FROM orders_outbox")) if self.destination else 0

    def dead_letters(self):
        """Return the bodies of the dead letters, at the broker and in the table."""
        stored = self.column("SELECT body FROM orders_dead_letters WHERE state = 'dead'") if self._has_table else []
        return [*self._cluster.dead_letters(self.source), *stored]

    def column(self, query):
        with self.engine.connect() as database:
            return database.scalars(text(query)).all()

    def _print_logs_after_error(self, error_type, error, traceback):
        for worker in self.workers if error else ():
            print(worker.log.name, *worker.log.read_text().splitlines()[-40:], sep="\n")


def _package(broker, destination, connection, keys):
    spec = {
        "inbox": "orders",
        "dialects": ["postgresql"],
        "broker": broker | ({"connection": "own"} if connection else {}),
        "messages": {"Paid": {"number": "int", "fails": "bool"}},
        "consumers": {"credit": {"handles": "Paid"}},
    }
    handler = _HANDLER
    if destination:
        spec["messages"]["Credited"] = {"number": "int"}
        spec["outbox"] = {"publishes": {"Credited": {"to": destination}}}
        handler += _PUBLISH
    if keys.get("api") != "async":
        handler = handler.replace("async ", "").replace("await ", "")
    modules = {"handlers/credit": handler} | ({"connection": connection} if connection else {})
    spec_text = json.dumps(spec | keys)
    sources = package_sources(spec_text)
    return generated(spec_text, changes=tuple(replace_module(sources, *module) for module in modules.items()))
