"""Two relays race with two writers, whose messages all have the same key.

The relays commit after each statement instead of using autocommit, so that the explorer can lose the replies.
"""

from contextlib import suppress
from importlib import import_module

import pytest
from sqlalchemy.exc import DBAPIError
from sqlalchemy.orm import Session

from tests.product.interleavings.conftest import level_id
from tests.product.interleavings.explorer.access import Access, Mode
from tests.product.interleavings.explorer.actors import Crash
from tests.product.interleavings.explorer.run import Race
from tests.product.interleavings.tables import empty_tables
from tests.support.generated import Change, generated

SPEC = """
inbox: shop
dialects: [postgresql, mysql, sqlite]
transaction: caller
messages:
  Credited: {account: string, amount: int}
consumers: [credit]
outbox:
  broker: own
  publishes:
    Credited: {to: credits, key: account}
"""
LEVELS = [("postgresql", "READ COMMITTED"), ("mysql", "READ COMMITTED"), ("sqlite", "wal")]
BROKER = frozenset({Access(Mode.PUBLISH, "broker")})
WITHOUT_CLOCKS = (
    Change("_core/outbox/store", "_MAX_RETRY_SECONDS = 30", "_MAX_RETRY_SECONDS = 0"),
    Change("_core/outbox/relay_sync", "monotonic()", "0"),
)


class Service:
    """The state of one schedule. A message is identified by its amount."""

    def __init__(self, database, rejects, options):
        self.engine = database.engine
        self.package = generated(SPEC, changes=WITHOUT_CLOCKS)
        self.outbox = import_module(f"{self.package.__name__}.outbox")
        self.table = self.outbox.OUTBOX.table
        self.options = options
        self.rejects = set(rejects)
        self.committed = set()
        self.predecessors = {}  # the messages that were committed when each one was inserted
        self.received = []
        self.may_repeat = not options["claim_seconds"]  # as if the relays froze
        empty_tables(database, self.package)

    def write(self, engine, amount):
        with suppress(DBAPIError), Session(engine) as session:
            self.outbox.publish(session, self.outbox.messages.Credited(account="a", amount=amount))
            self.predecessors[amount] = set(self.committed)
            session.commit()
            self.committed.add(amount)

    def relay(self, engine, pause=lambda label, footprint: None):
        def send(message):
            amount = message.fields()["amount"]
            pause(f"send {amount}", BROKER)
            if amount in self.rejects:
                self.rejects.remove(amount)
                raise ConnectionError
            self.received.append(amount)

        relays = import_module(f"{self.package.__name__}._core.outbox.relay_sync")
        relay = relays.Relay(self.outbox.OUTBOX, relays.FunctionPublisher(send), **self.options)
        try:
            with engine.connect() as connection:
                relay.drain(connection)
        except (DBAPIError, Crash):
            self.may_repeat = True  # a confirmation may not have been recorded

    def check(self):
        """Let the claims expire, send the rest, and assert the invariants."""
        with self.engine.begin() as connection:
            connection.execute(self.table.update().values(claimed_until=None))
        self.rejects.clear()
        self.relay(self.engine)
        assert self.committed <= set(self.received), f"a message was lost: {self.received}"
        assert self.may_repeat or len(set(self.received)) == len(self.received), f"sent twice: {self.received}"
        for position, amount in enumerate(self.received):
            assert self.predecessors[amount] <= set(self.received[:position]), f"out of order: {self.received}"
        with self.engine.connect() as connection:
            assert not connection.execute(self.table.select()).all(), "a row was left behind"


def relays_and_two_writers(rejects=(), **options):
    def scenario(database):
        service = Service(database, rejects, options)
        service.write(database.engine, 0)
        actors = {
            "writer 1": lambda actor: service.write(actor.engine, 1),
            "writer 2": lambda actor: service.write(actor.engine, 2),
        }
        for number in (1, 2):
            actors[f"relay {number}"] = lambda actor: service.relay(actor.engine, actor.pause)
        return Race(actors, service.check)

    return scenario


def a_late_commit(database):
    """One relay starts right after a commit whose row precedes a waiting one."""
    service = Service(database, (), {"claim_seconds": 600})
    for amount in (0, 1):
        service.write(database.engine, amount)
    service.predecessors[1].clear()
    with database.engine.begin() as connection:
        late = connection.execute(service.table.select().order_by("seq")).first()
        connection.execute(service.table.delete().filter_by(seq=late.seq))
    service.committed.remove(0)

    def commit_and_relay(actor):
        with suppress(DBAPIError):
            with actor.engine.begin() as connection:
                connection.execute(service.table.insert(), late._asdict())
            service.committed.add(0)
        service.relay(actor.engine, actor.pause)

    actors = {"relay 1": lambda actor: service.relay(actor.engine, actor.pause), "relay 2": commit_and_relay}
    return Race(actors, service.check)


SCENARIOS = {
    "a late commit": a_late_commit,
    "claims hold": relays_and_two_writers(claim_seconds=600, batch_size=1),
    "claims expire": relays_and_two_writers(claim_seconds=0),
    "a rejection": relays_and_two_writers(claim_seconds=0, rejects=[0]),
}


@pytest.fixture(params=LEVELS, ids=level_id)
def database(request, shared_database):
    return shared_database(*request.param, actors=4)


@pytest.mark.combine("name", "database")
@pytest.mark.parametrize("name", SCENARIOS)
def test_relays(sample, name):
    sample(SCENARIOS[name])
