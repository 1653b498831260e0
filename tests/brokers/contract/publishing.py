"""The sending side: the outbox's publishers in this process, and a service that runs the command `relay`."""

import asyncio
import json
import logging
from contextlib import closing, contextmanager
from importlib import import_module
from inspect import iscoroutine
from uuid import uuid4

from sqlalchemy import create_engine, func, insert, select

from inboxgen.runtime.outbox.message import OutgoingMessage
from tests.brokers.contract.packages import Variant, package_for
from tests.brokers.contract.service import Worker

CLIENTS = ("rabbitmq*", "kafka*")
CELERY = "celery*"
CELERY_APP = "tests.brokers.contract.celery_shop.app:app"
SECRET = "4111-1111"


def outgoing(to, *, key=None, headers=None, **fields):
    """Build a message as the relay would pass it to a publisher."""
    message_id = str(uuid4())
    headers = {**(headers or {}), "message_id": message_id, "id": message_id, "type": "Noted"}
    body = json.dumps(fields or {"note": SECRET}).encode()
    return OutgoingMessage(1, message_id, to, key, "Noted", body, headers, 0)


class BlockingPublisher:
    """A sync or async publisher, behind plain methods."""

    def __init__(self, publisher):
        self._publisher = publisher
        self._runner = asyncio.Runner()

    def open(self):
        self._complete(self._publisher.open())

    def send(self, *wave):
        """Return a result for every message, even if the publisher takes only part of the wave at a time."""
        errors = []
        while len(errors) < len(wave):
            errors += self._complete(self._publisher.send(wave[len(errors) :]))
        assert SECRET not in str(errors)
        return errors

    def close(self):
        with self._runner:
            self._complete(self._publisher.close())

    def _complete(self, result):
        return self._runner.run(result) if iscoroutine(result) else result


@contextmanager
def open_publisher(adapter, url):
    """Yield a connected publisher for the adapter's RabbitMQ or Kafka client."""
    kind = adapter.broker["kind"]
    module = import_module(f"inboxgen.runtime.brokers.{kind}.relay.publisher_{adapter.api}")
    if kind == "kafka":
        publisher = module.KafkaPublisher(url)
    else:
        publisher = module.RabbitPublisher(url, logging.getLogger(__name__))
    with closing(BlockingPublisher(publisher)) as blocking:
        blocking.open()
        yield blocking


class Sender:
    """Another service, whose outbox on SQLite sends to `receiver`. Its relays end with the receiver's workers."""

    def __init__(self, receiver, folder):
        self._receiver = receiver
        self._folder = folder
        is_celery = receiver.adapter.broker["kind"] == "celery"
        self._destination = "orders.credit" if is_celery else receiver.source.name
        settings = {"celery_app": CELERY_APP} if is_celery else {"source": "/sender"}
        spec = {
            "dialects": ["sqlite"],
            "messages": {"Noted": {"id": "string", "behavior": "string?"}},
            "outbox": {"publishes": {"Noted": {"to": "notes"}}, **settings},
        }
        variant = Variant(inbox="sender", table=is_celery, connection=not is_celery, overrides=json.dumps(spec))
        self._package = package_for(receiver.adapter, variant).__name__
        self._outbox = import_module(f"{self._package}.outbox").OUTBOX
        self._engine = create_engine(f"sqlite:///{folder}/sender.db")
        self._outbox.table.metadata.create_all(self._engine)

    def publish(self, name, message_id, to=None):
        """Commit a message that the receiver's handler records under `name`."""
        writing = import_module(f"{self._package}._core.outbox.writing")
        message = import_module(f"{self._package}.messages").Noted(id=name, behavior=None)
        row = writing.build_row(self._outbox, message, message_id, None)
        # The package is shared, but each test has a destination of its own.
        row |= {"aggregatetype": to or self._destination, "created_at": func.now()}
        with self._engine.begin() as connection:
            connection.execute(insert(self._outbox.table).values(row))

    def start_relay(self, *options):
        receiver = self._receiver
        driver = "sqlite+aiosqlite" if receiver.adapter.api == "async" else "sqlite"
        arguments = ["relay", "--url", str(self._engine.url.set(drivername=driver)), *options]
        variables = {
            "CONTRACT_CONNECTION_SETTINGS": "{}",
            "CONTRACT_BROKER_URL": receiver.source.url,
            "CONTRACT_QUEUE": receiver.source.name,
            **receiver.environment,
        }
        log = self._folder / f"relay-{len(receiver.workers)}.log"
        process_id = receiver.forks.start(f"{self._package}.__main__", arguments, log, variables=variables)
        receiver.workers.append(Worker(receiver.forks, process_id, log, health_file=None))
        return receiver.workers[-1]

    def wait_until_sent(self):
        self._receiver.wait_until(lambda: self._count() == 0, "an empty outbox")

    def _count(self):
        with self._engine.connect() as connection:
            return connection.scalar(select(func.count()).select_from(self._outbox.table))
