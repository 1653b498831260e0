"""A service that consumes and sends in one process, with `run --relay`, and the faults that strike it.

Each attempt of the handler publishes a different note, so a credit that was rolled back matches no effect.
"""

import json
import signal
from contextlib import ExitStack, closing, contextmanager
from time import sleep
from urllib.parse import urlsplit
from uuid import uuid4

from sqlalchemy import text

from tests.brokers.chain.chain import ACCOUNTS, Copy
from tests.brokers.chain.packages import combined_package
from tests.brokers.chain.processes import Process
from tests.brokers.chain.proxies import Hold
from tests.brokers.transport.workers import ForkServer, wait_until

DEPOSITS_PER_FAULT = 8
HANDLER = """
from uuid import uuid4

from sqlalchemy import text

from ..messages import Credited
from ..outbox import publish

async def handle(session, message):
    update = text("UPDATE account SET version = version + 1 WHERE name = :name RETURNING version")
    version = await session.scalar(update, {"name": message.account})
    credit = {"account": message.account, "version": version, "note": f"credit for {message.note}, {uuid4()}"}
    await publish(session, Credited(**credit))
    insert = text("INSERT INTO effect VALUES (:deposit, :account, :version, :note)")
    await session.execute(insert, {"deposit": message.note, **credit})
"""
_CONNECTIONS = "pg_stat_activity WHERE datname = current_database() AND application_name = 'service'"


class CombinedService:
    """The process, its input, and what the broker and the database have seen.

    Attributes:
        deposits: The body of each distinct input, by its id.
    """

    def __init__(self, stack, broker, api, engine, log, random):
        self.deposits = {}
        self.engine = engine
        self.random = random
        self._broker = broker
        self._copies = []
        package = combined_package(broker, api, HANDLER)
        self._create_tables(package)

        address = urlsplit(broker.url)
        self.to_broker = stack.enter_context(closing(broker.proxy_class(address.hostname, address.port)))
        forks = stack.enter_context(closing(ForkServer()))
        arguments = ["run", f"credit={broker.deposits.name}", "--relay", "--concurrency=2"]
        database_url = engine.url.update_query_dict({"application_name": "service"})
        broker_url = self.to_broker.over(broker.quick_restart_url)
        self.process = Process(forks, package, arguments, log, database_url, broker_url)
        self.process.wait_until_started()

    def send_deposits(self, prefix=""):
        """Send new deposits, each followed by a duplicate of itself or of an earlier one."""
        for _ in range(DEPOSITS_PER_FAULT):
            new_id = f"{prefix}{len(self.deposits)}"
            self.deposits[new_id] = json.dumps({"account": self.random.choice(ACCOUNTS), "note": new_id}).encode()
            earlier_id = self.random.choice(list(self.deposits))
            for message_id in (new_id, self.random.choice([new_id, earlier_id])):
                self._broker.send_deposit(message_id, self.deposits[message_id])

    def drain(self):
        """Wait until the input so far has taken effect, and its credits have reached the broker."""
        wait_until(lambda: {effect.deposit for effect in self.effects()} >= self.deposits.keys(), "the effects")
        wait_until(lambda: not self.query("SELECT seq FROM orders_outbox"), "an empty outbox")
        committed = {effect.note for effect in self.effects()}
        wait_until(lambda: {copy.note for copy in self.copies()} >= committed, "credits whose rows were deleted")

    def effects(self):
        return self.query("SELECT * FROM effect ORDER BY version")

    def copies(self):
        """Return the credits in the broker's order, with duplicates."""
        self._copies += [Copy(message_id, **json.loads(body)) for message_id, body in self._broker.read_tap()]
        return self._copies

    def query(self, statement):
        with self.engine.connect() as connection:
            return connection.execute(text(statement)).all()

    def _create_tables(self, package):
        with self.engine.begin() as connection:
            package.Marker.metadata.create_all(connection)
            connection.execute(text("CREATE TABLE account (name text PRIMARY KEY, version integer)"))
            connection.execute(text("INSERT INTO account VALUES (:name, 0)"), [{"name": name} for name in ACCOUNTS])
            connection.execute(text("CREATE TABLE effect (deposit text, account text, version integer, note text)"))


@contextmanager
def between_publish_and_commit(service):
    with service.engine.begin() as connection:
        connection.execute(text("LOCK TABLE effect"))
        service.send_deposits()
        wait_until(lambda: service.query(f"SELECT pid FROM {_CONNECTIONS} AND wait_event = 'relation'"), "a handler")
        yield


def before_the_broker_has_the_wave(service):
    return _stalled_relay(service, reaches_broker=False)


def before_the_confirmation(service):
    return _stalled_relay(service, reaches_broker=True)


@contextmanager
def at_a_random_time(service):
    service.send_deposits()
    sleep(service.random.uniform(0, 0.15))
    yield


@contextmanager
def _stalled_relay(service, *, reaches_broker):
    prefix = uuid4().hex
    hold = service.to_broker.hold = Hold(f"credit for {prefix}", replies=reaches_broker)
    try:
        service.send_deposits(prefix)
        wait_until(lambda: hold.has_begun, "the relay's first wave")
        if reaches_broker:
            wait_until(lambda: any(prefix in copy.note for copy in service.copies()), "an unconfirmed copy")
        yield
    finally:
        hold.release()


def kill(service, moment):
    with moment(service):
        assert service.process.end(signal.SIGKILL) == -signal.SIGKILL
        service.to_broker.cut()
    service.process.start()
    service.process.wait_until_started()


def lose_the_broker(service, moment):
    proxy = service.to_broker
    rejected_before = proxy.rejected
    with ExitStack() as outage:
        with moment(service):
            outage.enter_context(proxy.outage())
        wait_until(lambda: proxy.rejected > rejected_before + 1, "attempts to reconnect")


def terminate_connections(service, moment):
    with moment(service):
        terminate = f"SELECT pg_terminate_backend(pid) FROM {_CONNECTIONS}"
        wait_until(lambda: service.query(terminate), "a connection to terminate")


# A moment sends deposits, and brings the process to the point at which the fault strikes.
MOMENTS = (between_publish_and_commit, before_the_broker_has_the_wave, before_the_confirmation, at_a_random_time)
FAULTS = (kill, lose_the_broker, terminate_connections)
