"""The table of workers and relays in docs/comparison.md.

The generated worker's cell is `test_poison_message_on_a_classic_queue` in test_crash_counts.py.
"""

import signal
import sqlite3
import subprocess
import sys
from contextlib import closing
from uuid import uuid4

import pytest

from inboxgen.runtime.outbox.reasons import UNROUTABLE
from tests.brokers.contract import hand_written
from tests.brokers.contract.publishing import Sender
from tests.brokers.contract.service import TIMEOUT, message
from tests.brokers.transport.workers import wait_until

pytestmark = pytest.mark.adapters("rabbitmq4-pika")
GOOD = ["first", "second", "third"]
DELIVERY_LIMIT = 2
RESTARTS = 5


@pytest.fixture
def database(tmp_path):
    with closing(sqlite3.connect(tmp_path / "own.db", isolation_level=None)) as connection:
        connection.executescript(hand_written.SCHEMA)
        yield connection


@pytest.fixture
def command(source, database, tmp_path):
    """A function that returns the command line of a hand-written program."""
    return lambda name, *rest: [sys.executable, hand_written.__file__, name, source.url, tmp_path / "own.db", *rest]


def run(arguments):
    return subprocess.run(arguments, capture_output=True, text=True, timeout=TIMEOUT)


def column(database, query):
    return [value for (value,) in database.execute(query)]


def publish_poison_first(source):
    for name in ("poison", *GOOD):
        source.publish(message(name))


def fill_outbox(database, source):
    """Add a message for a queue that does not exist, and then good ones."""
    rows = [("missing", "unroutable"), *((source.name, name) for name in GOOD)]
    database.executemany("INSERT INTO outbox (queue, body) VALUES (?, ?)", rows)


def test_plain_worker_never_gets_past_a_message_that_kills_it(source, database, command):
    source.recreate({"x-queue-type": "classic"})
    publish_poison_first(source)
    for _ in range(RESTARTS):
        assert run(command("plain_worker", source.name)).returncode == -signal.SIGKILL
    assert column(database, "SELECT * FROM effects") == []


def test_fixed_worker_continues_after_the_broker_dead_letters_the_message(source, database, command):
    source.channel.queue_declare(source.dead_queue, durable=True, arguments={"x-queue-type": "quorum"})
    source.recreate(
        {
            "x-queue-type": "quorum",
            "x-delivery-limit": DELIVERY_LIMIT,
            "x-dead-letter-exchange": "",
            "x-dead-letter-routing-key": source.dead_queue,
        }
    )
    publish_poison_first(source)
    for _ in range(DELIVERY_LIMIT + 1):
        assert run(command("fixed_worker", source.name)).returncode == -signal.SIGKILL
    with subprocess.Popen(command("fixed_worker", source.name)) as worker:
        try:
            wait_until(lambda: source.dead_letters() and source.is_settled(), "an empty queue", TIMEOUT)
        finally:
            worker.kill()
    assert [letter.id for letter in source.dead_letters()] == ["poison"]
    assert sorted(column(database, "SELECT * FROM effects")) == GOOD


def test_plain_relay_never_gets_past_an_unroutable_message(source, database, command):
    fill_outbox(database, source)
    for _ in range(RESTARTS):
        result = run(command("plain_relay"))
        assert result.returncode == 1
        assert "UnroutableError" in result.stderr
    assert column(database, "SELECT body FROM outbox ORDER BY position") == ["unroutable", *GOOD]
    assert source.node.count([source.name]) == 0


def test_fixed_relay_keeps_an_unroutable_message_and_sends_the_others(source, database, command):
    fill_outbox(database, source)
    assert run(command("fixed_relay")).returncode == 0
    assert column(database, "SELECT body FROM outbox") == ["unroutable"]
    assert source.node.count([source.name]) == len(GOOD)


def test_generated_relay_keeps_an_unroutable_message_and_sends_the_others(service, tmp_path):
    source = service.source
    late_queue = f"{source.name}.late"
    sender = Sender(service, tmp_path)
    sender.publish("unroutable", uuid4(), to=late_queue)
    for name in GOOD:
        sender.publish(name, uuid4())
    relay = sender.start_relay("--broker", source.url)
    service.wait_until(lambda: source.node.count([source.name]) == len(GOOD), "the other messages")
    service.wait_until(lambda: UNROUTABLE in relay.log(), "the report of the unroutable message")

    source.channel.queue_declare(late_queue, durable=True)
    sender.wait_until_sent()
    assert relay.stop() == 0
    assert source.channel.queue_delete(late_queue).method.message_count == 1
