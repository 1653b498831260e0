"""Two relays race with two writers, whose messages all have the same key.

The relays commit after each statement instead of using autocommit, so that the explorer can lose the replies.
"""

from contextlib import suppress
from importlib import import_module

import pytest
from sqlalchemy.exc import DBAPIError
from sqlalchemy.orm import Session

from tests.product.interleavings.conftest import level_id
from tests.product.interleavings.explorer import search
from tests.product.interleavings.explorer.access import Access, Mode
from tests.product.interleavings.explorer.run import Race, Violation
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
    Change("_core/sync/outbox/relay", "monotonic()", "0"),
)
CURSOR = (
    Change(
        "_core/outbox/store",
        "self._log = outbox.inbox.log",
        "self._log = outbox.inbox.log; self.info = outbox.table.info",
    ),
    Change(
        "_core/outbox/store",
        "batch = _unclaimed_messages(rows, paused)",
        "batch = _unclaimed_messages([row for row in rows if row.seq > self.info.get('cursor', 0)], paused)",
    ),
    Change(
        "_core/outbox/store",
        "_listing(waves.confirmed))",
        "_listing(waves.confirmed)); self.info['cursor'] = waves.confirmed[-1].seq",
    ),
)
SKIP_LOCKED = (
    Change("_core/outbox/statements", ".limit(batch_size)", ".limit(batch_size).with_for_update(skip_locked=True)"),
)


class Service:
    """The state of one schedule. A message is identified by its amount."""

    def __init__(self, database, changes, rejects, options):
        self.engine = database.engine
        self.package = generated(SPEC, changes=(*WITHOUT_CLOCKS, *changes))
        self.outbox = import_module(f"{self.package.__name__}.outbox")
        self.table = self.outbox.OUTBOX.table
        self.options = options
        self.rejects = set(rejects)
        self.committed = set()
        self.predecessors = {}  # the messages that were committed when each one was inserted
        self.received = []
        self.table.info.pop("cursor", None)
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

        relays = import_module(f"{self.package.__name__}._core.sync.outbox.relay")
        relay = relays.Relay(self.outbox.OUTBOX, relays.FunctionPublisher(send), **self.options)
        with suppress(DBAPIError), engine.connect() as connection:
            relay.drain(connection)

    def check(self):
        """Let the claims expire, send the rest, and assert the invariants."""
        with self.engine.begin() as connection:
            connection.execute(self.table.update().values(claimed_until=None))
        self.rejects.clear()
        self.relay(self.engine)
        assert self.committed <= set(self.received), f"a message was lost: {self.received}"
        for position, amount in enumerate(self.received):
            assert self.predecessors[amount] <= set(self.received[:position]), f"out of order: {self.received}"
        with self.engine.connect() as connection:
            assert not connection.execute(self.table.select()).all(), "a row was left behind"


def two_relays_and_two_writers(changes=(), rejects=(), **options):
    def scenario(database):
        service = Service(database, changes, rejects, options)
        service.write(database.engine, 0)
        actors = {
            "writer 1": lambda actor: service.write(actor.engine, 1),
            "writer 2": lambda actor: service.write(actor.engine, 2),
            "relay 1": lambda actor: service.relay(actor.engine, actor.pause),
            "relay 2": lambda actor: service.relay(actor.engine, actor.pause),
        }
        return Race(actors, service.check)

    return scenario


SCENARIOS = {
    "claims hold": two_relays_and_two_writers(claim_seconds=600, batch_size=1),
    "claims expire": two_relays_and_two_writers(claim_seconds=0),
    "a rejection": two_relays_and_two_writers(claim_seconds=0, rejects=[0]),
}


@pytest.fixture(params=LEVELS, ids=level_id)
def database(request, open_database):
    return open_database(*request.param, actors=4)


@pytest.mark.reduced_matrix
@pytest.mark.parametrize("name", SCENARIOS)
def test_relays(sample, name):
    sample(SCENARIOS[name])


@pytest.mark.parametrize(
    ("changes", "violation"),
    [(CURSOR, "a message was lost"), (SKIP_LOCKED, "out of order")],
    ids=["cursor", "skip locked"],
)
def test_finds_a_planted_fault(open_database, changes, violation):
    scenario = two_relays_and_two_writers(changes, claim_seconds=600, batch_size=1)
    with pytest.raises(Violation, match=violation):
        search.explore(open_database(*LEVELS[0], actors=4), scenario, search.Bound(preemptions=1, faults=0))
