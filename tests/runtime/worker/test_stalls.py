"""The warning about a message that stays in progress."""

import logging
from datetime import timedelta
from types import SimpleNamespace

import pytest
from sqlalchemy import create_engine, func
from sqlalchemy.orm import sessionmaker

from inboxgen.runtime.deliveries import stalls
from inboxgen.runtime.deliveries.rules import Rules
from inboxgen.runtime.support import repeats
from tests.runtime.decoding.support import Package
from tests.support.databases import database
from tests.support.generated import generated

SPEC = """
inbox: orders
dialects: [postgresql]
key: {message_id: string(100)}
consumers: {single: {}, batched: {batch: each}}
broker: {kind: rabbitmq, client: pika}
"""


def warnings(caplog):
    return [record.getMessage() for record in caplog.records if record.levelno == logging.WARNING]


@pytest.mark.tier("slow")
@pytest.mark.parametrize("table", ["", "dead_letters: true"], ids=["headers", "table"])
@pytest.mark.parametrize("consumer", ["single", "batched"])
@pytest.mark.combine("consumer", "table")
def test_markers_of_an_open_transaction_are_reported_once(tmp_path, monkeypatch, caplog, consumer, table):
    def deliver_at(seconds):
        for module in ("deliveries.stalls", "support.repeats"):
            monkeypatch.setattr(package.core(module), "monotonic", lambda: seconds)
        deliveries = [package.delivery({}, {"message_id": name}) for name in "ab"]
        decisions = package.deliveries.handle_all(sessionmaker(impatient), consumer, deliveries)
        assert [decision.headers["x-inbox-reason"] for decision in decisions] == ["in progress"] * 2
        return len(warnings(caplog))

    package = Package(SPEC + table)
    with database("postgresql", generated(SPEC + table), tmp_path) as engine, engine.connect() as vanished:
        impatient = create_engine(engine.url, connect_args={"options": "-c lock_timeout=10"})
        markers = [{"message_id": name, "consumer": consumer} for name in "ab"]
        vanished.execute(package.models.Marker.__table__.insert().values(received_at=func.now()), markers)
        assert [deliver_at(seconds) for seconds in (0, 119, 120, 419, 420)] == [0, 0, 1, 1, 2]
        impatient.dispose()
    first = warnings(caplog)[0]
    assert first.startswith(f"{consumer}, MessageKey(message_id='a'): still in progress after 120 s. ")
    assert "the open transaction of a worker that has vanished" in first


@pytest.fixture
def record(monkeypatch):
    def record_at(seconds, key="a", lease=None, outcome="in progress"):
        for module in (stalls, repeats):
            monkeypatch.setattr(module, "monotonic", lambda: seconds)
        retry_after = None if lease is None else timedelta(seconds=lease)
        handled = SimpleNamespace(outcome=SimpleNamespace(value=outcome), retry_after=retry_after)
        watched.record("credit", key, Rules(causes=None).for_outcome(handled, 1))

    watched = stalls.Stalls(logging.getLogger("stalls"))
    return record_at


def test_a_renewed_lease_is_not_reported(record, caplog):
    for seconds in range(0, 1000, 50):
        record(seconds, lease=60)
    assert not warnings(caplog)


def test_a_long_lease_is_named(record, caplog):
    record(0, lease=3600)
    record(300, lease=3301)
    [warning] = warnings(caplog)
    assert "lease has 3301 s left, which is no fault if its handler is still running" in warning


def test_a_lease_does_not_hide_a_lock_of_the_same_consumer(record, caplog):
    for seconds in (0, 120):
        record(seconds, "leased", lease=3600 - seconds)
        record(seconds, "locked")
    about_lease, about_lock = warnings(caplog)
    assert "lease has 3480 s left" in about_lease
    assert "Another transaction holds its lock" in about_lock


def test_another_ending_restarts_the_wait(record, caplog):
    record(0)
    record(60, outcome="parked")
    record(200)
    assert not warnings(caplog)


def test_too_many_messages_neither_grow_the_memory_nor_hide_the_first(record, caplog):
    for key in range(1001):
        record(0, key)
    record(200, 1000)
    assert not warnings(caplog)
    record(200, 0)
    assert len(warnings(caplog)) == 1
    for seconds in (1000, 1200):  # the other messages have not come back
        record(seconds, "later")
    assert "later" in warnings(caplog)[1]
