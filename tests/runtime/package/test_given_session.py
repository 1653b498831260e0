"""Each feature of the runtime works in the request's own session, or rejects it before it touches that session."""

from importlib import import_module

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import Session, scoped_session, sessionmaker

from tests.runtime.claims.hold.tables import Base, Customer
from tests.support.generated import generated

SPEC = """
inbox: orders
runtime: copy
dialects: [sqlite]
key: {message_id: string(100)}
broker: {kind: rabbitmq, client: pika, lock_duration: 5m}
dead_letters: true
messages: {Paid: {amount: int}}
consumers:
  fast: {handles: Paid, fast_path: true}
  compared: {handles: Paid, fingerprint: all}
  answered: {handles: Paid, result: Paid}
  natural: {handles: Paid, effect: natural}
  ledger: {handles: Paid, batch: each}
  card: {handles: Paid, effect: external, lease: 1m}
"""


class Shop:
    def __init__(self, engine, monkeypatch):
        self.engine, self.calls = engine, []
        self.inbox = inbox = generated(SPEC)
        self.key, self.message = inbox.MessageKey(message_id="1"), inbox.Paid(amount=1)
        inbox.Marker.metadata.create_all(engine)
        Base.metadata.create_all(engine)
        for name in ("fast", "compared", "natural", "ledger", "card"):
            monkeypatch.setattr(self.module(f"handlers.{name}"), "handle", lambda *_: self.calls.append(None))
        monkeypatch.setattr(self.module("handlers.answered"), "handle", self.answer)

    def module(self, name):
        return import_module(f"{self.inbox.__name__}.{name}")

    def answer(self, *_):
        self.calls.append(None)
        return self.inbox.Paid(amount=len(self.calls))

    def route(self, consumer, customer, amount=1):
        """Add a customer, and then deliver the message in the same session."""
        with Session(self.engine) as db:
            db.add(Customer(id=customer))
            return getattr(self.inbox, f"consume_{consumer}")(db, self.key, self.inbox.Paid(amount=amount))

    def customers(self):
        with self.engine.connect() as connection:
            return connection.scalars(sa.select(Customer.id).order_by(Customer.id)).all()


@pytest.fixture
def shop(tmp_path, monkeypatch):
    engine = sa.create_engine(f"sqlite:///{tmp_path}/shop.db")
    yield Shop(engine, monkeypatch)
    engine.dispose()


@pytest.mark.parametrize(
    ("consumer", "second"), [("fast", "DUPLICATE"), ("compared", "DUPLICATE"), ("natural", "PROCESSED")]
)
def test_a_copy_commits_the_routes_write(shop, consumer, second):
    assert [shop.route(consumer, customer).outcome.name for customer in (1, 2)] == ["PROCESSED", second]
    assert shop.customers() == [1, 2]


def test_a_duplicate_gets_the_stored_result(shop):
    assert [shop.route("answered", customer).result.amount for customer in (1, 2)] == [1, 1]


def test_a_mismatch_raises_after_the_routes_write_is_committed(shop):
    shop.route("compared", 1)
    with pytest.raises(shop.inbox.Unfinished, match="MISMATCH"):
        shop.route("compared", 2, amount=2)
    assert (shop.customers(), len(shop.calls)) == ([1, 2], 1)


def test_a_session_without_a_transaction_takes_the_fast_path(shop):
    statements = []
    shop.route("fast", 1)
    sa.event.listen(shop.engine, "before_cursor_execute", lambda *arguments: statements.append(arguments[2]))
    with Session(shop.engine) as db:
        assert shop.inbox.consume_fast(db, shop.key, shop.message).outcome.name == "DUPLICATE"
    assert [statement for statement in statements if "INSERT" in statement] == []


def consume_noted(shop, db):
    noted = shop.inbox.note_delivery(sessionmaker(shop.engine), "fast", shop.key, b"{}", {})
    shop.inbox.consume_fast(db, shop.key, shop.message, noted)


SEVERAL_TRANSACTIONS = {
    "a batch": lambda shop, db: shop.inbox.consume_ledger_batch(db, [(shop.key, shop.message)]),
    "`effect: external`": lambda shop, db: shop.inbox.consume_card(db, shop.key, shop.message),
    "a delivery with `noted`": consume_noted,
    "this function": lambda shop, db: shop.inbox.record_failure(db, "fast", shop.key, b"{}", {}, LookupError()),
}


@pytest.mark.parametrize("work", SEVERAL_TRANSACTIONS)
def test_work_with_several_transactions_asks_for_a_factory(shop, work):
    with Session(shop.engine) as db:
        db.add(Customer(id=1))
        with pytest.raises(TypeError, match=f"{work} needs transactions of its own.* Pass your sessionmaker"):
            SEVERAL_TRANSACTIONS[work](shop, db)
        db.commit()
    assert (shop.customers(), shop.calls) == ([1], [])
    SEVERAL_TRANSACTIONS[work](shop, sessionmaker(shop.engine))


def test_a_batch_leaves_a_scoped_sessions_objects_attached(shop):
    scoped = scoped_session(sessionmaker(shop.engine))
    scoped.add(customer := Customer(id=1))
    with pytest.raises(shop.inbox.AtomicityError, match="already in a transaction"):
        shop.inbox.consume_ledger_batch(scoped, [(shop.key, shop.message)])
    scoped.commit()
    shop.inbox.consume_ledger_batch(scoped, [(shop.key, shop.message)])
    customer.id = 2
    scoped.commit()
    assert (shop.customers(), len(shop.calls)) == ([2], 1)


def test_simulate_commits_rejects_a_session_that_would_really_commit(shop):
    with shop.engine.connect() as connection, shop.module("testing").simulate_commits(connection):
        with pytest.raises(shop.inbox.AtomicityError, match="not bound to the connection"):
            shop.route("fast", 1)
        assert shop.calls == []
