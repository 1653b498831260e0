"""The running chain: its input, and what the broker and the databases have seen.

Each credit raises its account's version by one, so an account's credits must arrive as 1, 2, 3 and so on.
"""

import json
from collections import Counter
from contextlib import ExitStack, closing, contextmanager
from importlib import import_module
from typing import NamedTuple
from uuid import uuid4

from sqlalchemy import text
from sqlalchemy.orm import Session

from tests.brokers.chain.packages import audit_package, orders_package
from tests.brokers.chain.processes import Process, Relay
from tests.brokers.chain.proxies import Hold
from tests.brokers.transport.workers import ForkServer, wait_until

ACCOUNTS = ("a", "b", "c", "d", "e")
# These get no deposits, so a transaction can keep their rows locked.
LATE_ACCOUNT = "late"
ROLLED_BACK_ACCOUNT = "rolled back"
RELAY_APIS = ("sync", "async", "sync")
WAVES = 3


class Copy(NamedTuple):
    """A credit at the broker."""

    id: str
    account: str
    version: int
    note: str


class Chain:
    """Two workers and three relays. The services share a database, but no table.

    Attributes:
        expected: The number of credits that each account must get for the input so far.
    """

    def __init__(self, stack, broker, engine, folder):
        self.engine = engine
        self.expected = Counter()
        self._broker = broker
        self._copies = []
        self._orders = orders_package(broker, "sync")
        audit = audit_package(broker)
        self._create_tables(self._orders, audit)

        forks = stack.enter_context(closing(ForkServer()))
        credit = ["run", f"credit={broker.deposits.name}", "--concurrency=2"]
        record = ["run", f"record={broker.credits.name}"]
        self.workers = [
            Process(forks, self._orders, credit, folder / "orders.log", engine.url, broker.url),
            Process(forks, audit, record, folder / "audit.log", engine.url, broker.url),
        ]
        self.relays = [
            Relay(stack, forks, orders_package(broker, api), folder / f"relay-{number}.log", engine.url, broker)
            for number, api in enumerate(RELAY_APIS)
        ]
        for process in self.workers + self.relays:
            process.wait_until_started()

    def send_deposits(self):
        """Send a deposit for each account to the first inbox, twice."""
        for account in ACCOUNTS:
            message_id = str(uuid4())
            body = json.dumps({"account": account, "note": "deposit"}).encode()
            self._broker.send_deposit(message_id, body)
            self._broker.send_deposit(message_id, body)
        self.expected.update(ACCOUNTS)

    def credit(self, session, account, note=""):
        """Credit an account and publish that, as application code does outside a delivery."""
        handler = import_module(f"{self._orders.__name__}.handlers.credit")
        handler.handle(session, self._orders.Deposit(account=account, note=note))

    def relays_except(self, relay):
        return [other for other in self.relays if other is not relay]

    @contextmanager
    def only(self, relay):
        """Freeze the other relays."""
        with ExitStack() as stack:
            for other in self.relays_except(relay):
                stack.enter_context(other.frozen())
            yield

    @contextmanager
    def stalled(self, relay, *, reaches_broker):
        """Give the relay a batch, and hold back its first wave or that wave's confirmations. Yield the batch's note."""
        note = uuid4().hex
        hold = relay.to_broker.hold = Hold(note, replies=reaches_broker)
        try:
            with self.only(relay):
                self._commit_batch(note)
                self.send_deposits()
                wait_until(lambda: hold.has_begun, "the relay's first wave")
                if reaches_broker:
                    wait_until(lambda: self.copies(note), "the unconfirmed copies")
                else:
                    assert not self.copies(note)
            yield note
        finally:
            hold.release()

    def wait_for_commits(self):
        versions = "SELECT sum(version) FROM account"
        wait_until(lambda: self._scalar(versions) >= self.expected.total(), "the first inbox")

    def drain(self):
        """Wait until the input so far has left the outbox, and has reached the broker."""
        self.wait_for_commits()
        wait_until(lambda: self.backlog() == 0, "an empty outbox")
        wait_until(lambda: len(self.first_copies()) >= self.expected.total(), "credits whose rows were deleted")

    def backlog(self):
        return self._scalar("SELECT count(*) FROM orders_outbox")

    def failing_rows(self):
        return self._scalar("SELECT count(*) FROM orders_outbox WHERE attempts > 0")

    def lock_waits(self):
        waiting = "datname = current_database() AND wait_event_type = 'Lock'"
        return self._scalar(f"SELECT count(*) FROM pg_stat_activity WHERE {waiting}")

    def dead_letters(self):
        return sum(self._scalar(f"SELECT count(*) FROM {inbox}_dead_letters") for inbox in ("orders", "audit"))

    def copies(self, note=None):
        """Return the credits in the broker's order, with duplicates. `note` selects one batch."""
        self._copies += [Copy(message_id, **json.loads(body)) for message_id, body in self._broker.read_tap()]
        return [copy for copy in self._copies if note in (None, copy.note)]

    def first_copies(self):
        return list(dict.fromkeys(self.copies()))

    def effects(self):
        """Return the credits in the order in which the second inbox applied them."""
        with self.engine.connect() as connection:
            return connection.execute(text("SELECT account, version FROM effect ORDER BY position")).all()

    def _commit_batch(self, note):
        accounts = ACCOUNTS * WAVES
        with Session(self.engine) as session, session.begin():
            for account in accounts:
                self.credit(session, account, note)
        self.expected.update(accounts)

    def _scalar(self, query):
        with self.engine.connect() as connection:
            return connection.scalar(text(query))

    def _create_tables(self, *packages):
        accounts = [{"name": name} for name in (*ACCOUNTS, LATE_ACCOUNT, ROLLED_BACK_ACCOUNT)]
        with self.engine.begin() as connection:
            for package in packages:
                package.Marker.metadata.create_all(connection)
            connection.execute(text("CREATE TABLE account (name text PRIMARY KEY, version integer)"))
            connection.execute(text("INSERT INTO account VALUES (:name, 0)"), accounts)
            connection.execute(text("CREATE TABLE effect (position serial, account text, version integer)"))
