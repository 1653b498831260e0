"""An outbox table with messages such as "a2": the second one with the key "a". Those like "-2" have no key."""

import json
from contextlib import contextmanager
from datetime import datetime
from importlib import import_module
from threading import Event, Thread
from time import monotonic, sleep
from uuid import uuid4

from sqlalchemy.orm import sessionmaker

from tests.support.trees import package

TIMEOUT = 60
PAST = datetime(2000, 1, 1)
FUTURE = datetime(2200, 1, 1)


def module(name, example="outbox"):
    return import_module(f"{package(example).__name__}.{name}")


def row(name, to="credits", padding=0, **columns):
    key = name.rstrip("0123456789")
    return {
        "id": str(uuid4()),
        "aggregatetype": to,
        "aggregateid": None if key == "-" else key,
        "type": "Credited",
        "payload": f'{{"name":"{name}","padding":"{"x" * padding}"}}',
        "created_at": PAST,
        **columns,
    }


def wait_until(condition):
    deadline = monotonic() + TIMEOUT
    while not condition():
        assert monotonic() < deadline, "timed out"
        sleep(0.01)


class Broker:
    """A publisher that rejects the given messages, and calls `before` with the names in each wave."""

    is_serial = False
    blocked = None

    def __init__(self, rejects=(), before=lambda names: None):
        self.rejects = rejects
        self.before = before
        self.waves = []
        self.received = []
        self.is_open = False

    def open(self):
        self.is_open = True

    def send(self, wave):
        names = [message.fields()["name"] for message in wave]
        self.before(names)
        self.waves.append(names)
        self.received += [name for name in names if name not in self.rejects]
        return ["rejected" if name in self.rejects else None for name in names]

    def close(self):
        self.is_open = False


class Table:
    def __init__(self, engine):
        self.engine = engine
        self.outbox = module("outbox").OUTBOX
        self.table = self.outbox.table

    def execute(self, *statement):
        with self.engine.begin() as connection:
            connection.execute(*statement)

    def add(self, *names, **columns):
        self.execute(self.table.insert(), [row(name, **columns) for name in names])

    def rows(self):
        with self.engine.connect() as connection:
            return connection.execute(self.table.select().order_by(self.table.c.seq)).all()

    def waiting(self):
        return [json.loads(stored.payload)["name"] for stored in self.rows()]

    def retry_at(self, time):
        self.execute(self.table.update().where(self.table.c.failed == 1).values(retry_at=time))

    def relay(self, publisher, **options):
        return module("_core.outbox.relay_sync").Relay(self.outbox, publisher, **options)

    def relay_once(self, send):
        return module("outbox").relay_once(sessionmaker(self.engine), send)

    def drain(self, publisher, **options):
        """Run a new relay until nothing is ready, and return the publisher."""
        with self.engine.connect() as connection:
            module("_core.outbox.connections").prepare_connection(connection, self.outbox)
            self.relay(publisher, **options).drain(connection)
        return publisher

    @contextmanager
    def running(self, publisher, stop=None, **options):
        """Run a relay in a thread, and provide its health."""
        stop = stop or Event()
        health = module("_core.worker.health").Health("relay", TIMEOUT, self.outbox.inbox.log)
        thread = Thread(target=self.relay(publisher, stop=stop, **options).run, args=(self.engine, health), daemon=True)
        thread.start()
        try:
            yield health
        finally:
            stop.set()
            thread.join(TIMEOUT)
        assert not thread.is_alive()
