"""After the fix for a caught error is followed, each acknowledged message of a batch is stored exactly once."""

import json
import sys
from textwrap import dedent, indent

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import sessionmaker

from tests.generator.changes.databases import url_of
from tests.support.generated import generated

SPEC = """
inbox: orders
dialects: [postgresql, sqlite]
transaction: caller
key: {message_id: string(100)}
consumers: {credit: {batch: whole}}
"""
MODULE = """
from sqlalchemy import text
from sqlalchemy.orm import Session
from orders_inbox import MessageKey, claim_credit, claim_credit_batch, service_session

def pay(session, name, amount):
    session.execute(text("INSERT INTO payment VALUES (:name, :amount)"), {"name": name, "amount": int(amount)})

def pairs(records):
    return [(MessageKey(message_id=name), (name, amount)) for name, amount in records]

def receive(session, records, failed):
"""
NAMES = [f"m{number}" for number in range(10)]
BAD = "m5"

LOOP = """
    for name, amount in records:
        try:
            if claim_credit(session, MessageKey(message_id=name)):
                pay(session, name, amount)
        except Exception:
            failed.append(name)
    session.commit()
"""
LOOP_WITH_SAVEPOINTS = """
    for name, amount in records:
        try:
            with session.begin_nested():
                if claim_credit(session, MessageKey(message_id=name)):
                    pay(session, name, amount)
        except Exception:
            failed.append(name)
    session.commit()
"""
# In each block, the fix replaces the last statement of the `except` clause with `raise`.
BLOCKS = {
    "L112": """
        with session.begin(), claim_credit_batch(session, pairs(records)) as new:
            for name, amount in new:
                try:
                    pay(session, name, amount)
                except Exception:
                    failed.append(name)
    """,
    "W124": """
        for chunk in (records[:7], records[7:]):
            with claim_credit_batch(session, pairs(chunk)) as new:
                try:
                    for name, amount in new:
                        pay(session, name, amount)
                except Exception:
                    failed.append(name); continue
            session.commit()
    """,
    "L112 in a service": """
        with session.begin(), claim_credit_batch(session, pairs(records)) as new:
            for name, amount in new:
                with service_session(session, Session) as inner:
                    try:
                        pay(inner, name, amount)
                        inner.commit()
                    except Exception:
                        inner.rollback()
                        failed.append(name)
    """,
}
BLOCK_WITH_SAVEPOINTS = """
    with session.begin(), claim_credit_batch(session, pairs(records)) as new:
        for name, amount in new:
            try:
                with session.begin_nested():
                    pay(session, name, amount)
            except Exception:
                failed.append(name)
"""
COMMITTED_CHUNKS = """
    with claim_credit_batch(session, pairs(records)) as new:
        pass
    for start in range(0, len(new), 3):
        for name, amount in new[start : start + 3]:
            pay(session, name, amount)
        session.commit()
"""
CLAIMED_CHUNKS = """
    for start in range(0, len(records), 3):
        with claim_credit_batch(session, pairs(records[start : start + 3])) as new:
            for name, amount in new:
                pay(session, name, amount)
        session.commit()
"""
WRITES_EVERYTHING = """
    with session.begin(), claim_credit_batch(session, pairs(records)) as new:
        if new:
            for name, amount in records:
                pay(session, name, amount)
"""


class Shop:
    """An application that is linted, and then receives messages."""

    def __init__(self, project, engine):
        self.project = project
        self.sessions = sessionmaker(engine)

    def install(self, body):
        """Make this the body of `receive`, and return the fix for each code that `lint` reports."""
        code = MODULE + indent(dedent(body), "    ")
        self.project.write("shop/routes.py", code)
        self.module = {}
        exec(code, self.module)
        found = json.loads(self.project.run("lint", "orders.yaml", "--format", "json")[1])
        return {entry["code"]: entry["fix"] for entry in found}

    def deliver(self, records):
        """Return the messages that are not acknowledged. If a batch fails, each is retried in its own transaction."""
        failed = []
        try:
            with self.sessions() as session:
                self.module["receive"](session, records, failed)
        except ValueError:
            if len(records) == 1:
                return [name for name, _ in records]
            return [name for record in records for name in self.deliver([record])]
        return failed

    def payments_after_a_failure(self):
        """Deliver a batch in which one message fails, and then redeliver what was not acknowledged."""
        failed = self.deliver([(name, "bad" if name == BAD else "100") for name in NAMES])
        assert self.deliver([(name, "100") for name in failed]) == []
        return self.payments()

    def payments(self):
        with self.sessions() as session:
            return sorted(session.scalars(sa.text("SELECT name FROM payment")))


@pytest.fixture(params=["none", "copy"])
def package(request, project, monkeypatch):
    spec = f"{SPEC}runtime: {request.param}\n"
    project.write("orders.yaml", spec)
    project.write("orders_inbox/__init__.py", "")
    monkeypatch.setitem(sys.modules, "orders_inbox", generated(spec))
    return generated(spec)


@pytest.fixture(params=["sqlite", "postgresql"])
def shop(request, project, package):
    engine = sa.create_engine(url_of(request, request.param))
    with engine.begin() as connection:
        package.Marker.metadata.create_all(connection)
        connection.execute(sa.text("CREATE TABLE payment (name VARCHAR(10), amount INTEGER)"))
    yield Shop(project, engine)
    engine.dispose()


def test_a_savepoint_around_each_claim_keeps_a_loops_earlier_messages(shop):
    fix = shop.install(LOOP)["L112"]
    assert "move its claim and work into `with session.begin_nested():`" in fix
    assert "session.rollback()" not in fix
    assert shop.install(LOOP_WITH_SAVEPOINTS) == {}
    assert shop.payments_after_a_failure() == NAMES


@pytest.mark.parametrize("case", BLOCKS)
def test_raising_in_a_block_loses_no_item(shop, case):
    assert shop.install(BLOCKS[case])[case.split()[0]].startswith("raise the error again")
    assert shop.install(BLOCKS[case].replace("; continue", "").replace("failed.append(name)", "raise")) == {}
    assert shop.payments_after_a_failure() == NAMES


def test_a_savepoint_in_a_block_needs_no_rule_because_its_rollback_fails_the_batch(shop, package):
    assert shop.install(BLOCK_WITH_SAVEPOINTS) == {}
    with pytest.raises(package.AtomicityError, match="not even to a savepoint"):
        shop.payments_after_a_failure()
    assert shop.deliver([(name, "100") for name in NAMES]) == []
    assert shop.payments() == NAMES


def test_a_block_for_each_chunk_loses_no_item(shop):
    assert "give each chunk its own block" in shop.install(COMMITTED_CHUNKS)["L102"]
    assert shop.install(CLAIMED_CHUNKS) == {}
    assert shop.payments_after_a_failure() == NAMES


def test_writing_only_the_new_items_repeats_none(shop):
    assert "only for the items of `new`" in shop.install(WRITES_EVERYTHING)["L109"]
    assert shop.install(WRITES_EVERYTHING.replace("in records:", "in new:")) == {}
    for names in (NAMES[:6], NAMES[3:]):
        assert shop.deliver([(name, "100") for name in names]) == []
    assert shop.payments() == NAMES
